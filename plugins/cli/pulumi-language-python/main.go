// What the Pulumi CLI starts to run Python: the program, its policy pack, and providers written in Python.
//
// A CLI that Pulumi built brings its own. This one stands beside a CLI that was built from its Go modules, and
// knows virtual environments alone: the one that Pulumi.yaml or PulumiPolicy.yaml names.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/common/util/rpcutil"
	"github.com/pulumi/pulumi/sdk/v3/go/common/version"
	pulumirpc "github.com/pulumi/pulumi/sdk/v3/proto/go"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
)

const (
	// The program ends with it when it has told the user what is wrong.
	errorWasShown = 32
	// How long a program that was interrupted may take to end by itself.
	grace = 5 * time.Second
	// How often to look whether the engine is still there: one that was killed tells nobody.
	pulse = 2 * time.Second
	// What a program's Python begins with: it imports what it can, and then reads what to run.
	beginning = `import sys
del sys.path[0]  # the current folder, whose modules are not meant
import json, os, runpy, signal
signal.signal(signal.SIGINT, signal.SIG_DFL)  # to end without a traceback
for package in sys.argv[1:]:
    try:
        __import__(package)
    except Exception:
        pass  # who needs it will say more
request = sys.stdin.readline() or sys.exit()
sys.argv, environment = json.loads(request)
os.environ.update(environment)
runpy.run_path(sys.argv[0], run_name="__main__")
`
)

type host struct {
	pulumirpc.UnimplementedLanguageRuntimeServer
	engine    string          // the engine's address, which the program gets
	runner    string          // the SDK's script that runs a program
	program   *exec.Cmd       // the next program's Python, if it has begun
	request   io.WriteCloser  // where that reads what to run
	cancelled context.Context // ends with the deployment
	cancel    context.CancelFunc
}

func main() {
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "pulumi-language-python:", err)
		os.Exit(1)
	}
}

func serve() error {
	own, err := os.Executable()
	if err != nil {
		return err
	}
	// An interrupt reaches the whole process group: the program is to end first.
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ended := make(chan bool)
	context.AfterFunc(interrupted, func() { close(ended) })
	served := &host{runner: own + "-exec"}
	served.cancelled, served.cancel = context.WithCancel(context.Background())
	if last := os.Args[len(os.Args)-1]; len(os.Args) > 1 && !strings.HasPrefix(last, "-") {
		served.engine = last
		if err := rpcutil.Healthcheck(interrupted, last, pulse, stop); err != nil {
			return err
		}
	}
	serving, err := rpcutil.ServeWithOptions(rpcutil.ServeOptions{
		Cancel: ended,
		Init: func(server *grpc.Server) error {
			pulumirpc.RegisterLanguageRuntimeServer(server, served)
			return nil
		},
	})
	if err != nil {
		return err
	}
	fmt.Println(serving.Port)
	return <-serving.Done
}

func (h *host) Handshake(
	context.Context, *pulumirpc.LanguageHandshakeRequest,
) (*pulumirpc.LanguageHandshakeResponse, error) {
	return &pulumirpc.LanguageHandshakeResponse{}, nil
}

func (h *host) GetPluginInfo(context.Context, *emptypb.Empty) (*pulumirpc.PluginInfo, error) {
	return &pulumirpc.PluginInfo{Version: version.Version}, nil
}

func (h *host) Cancel(context.Context, *emptypb.Empty) (*emptypb.Empty, error) {
	h.cancel()
	return &emptypb.Empty{}, nil
}

// GetRequiredPackages reads what the installed SDKs say of the plugins that they need.
//
// A program is about to run. To import the SDKs is half of its start, and is done while the engine starts policies.
func (h *host) GetRequiredPackages(
	_ context.Context, request *pulumirpc.GetRequiredPackagesRequest,
) (*pulumirpc.GetRequiredPackagesResponse, error) {
	found, err := filepath.Glob(filepath.Join(sitePackages(request.Info), "*", "pulumi-plugin.json"))
	if err != nil {
		return nil, err
	}
	answer := &pulumirpc.GetRequiredPackagesResponse{}
	packages := []string{"pulumi"}
	for _, file := range found {
		var said struct {
			Resource              bool
			Name, Version, Server string
		}
		text, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(text, &said)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if said.Resource {
			packages = append(packages, filepath.Base(filepath.Dir(file)))
			answer.Packages = append(answer.Packages, &pulumirpc.PackageDependency{
				Kind: "resource", Name: said.Name, Version: "v" + strings.TrimPrefix(said.Version, "v"), Server: said.Server,
			})
		}
	}
	if lacksEnvironment(request.Info) {
		return answer, nil // `pulumi install` may be about to create it
	}
	return answer, h.begin(request.Info, packages)
}

// begin starts the Python of a program that is not known yet, if it has not begun.
func (h *host) begin(info *pulumirpc.ProgramInfo, packages []string) (err error) {
	if h.program != nil {
		return nil
	}
	if lacksEnvironment(info) {
		return fmt.Errorf("the virtual environment %s does not exist: run `pulumi install`", environment(info))
	}
	h.program = h.python(h.cancelled, info, append([]string{"-u", "-c", beginning}, packages...)...)
	h.program.Stdout, h.program.Stderr = os.Stdout, os.Stderr
	if h.request, err = h.program.StdinPipe(); err != nil {
		return err
	}
	return h.program.Start()
}

func (h *host) Run(ctx context.Context, request *pulumirpc.RunRequest) (*pulumirpc.RunResponse, error) {
	if request.Config == nil {
		request.Config = map[string]string{} // a stack without any: the SDK does not take null
	}
	config, err := json.Marshal(request.Config)
	if err != nil {
		return nil, err
	}
	secret, err := json.Marshal(request.ConfigSecretKeys)
	if err != nil {
		return nil, err
	}
	arguments := []string{
		h.runner, "--monitor", request.MonitorAddress, "--engine", h.engine,
		"--project", request.Project, "--stack", request.Stack, "--organization", request.Organization,
		"--root_directory", request.Info.RootDirectory, "--pwd", request.Pwd,
		"--dry_run", strconv.FormatBool(request.DryRun), "--parallel", strconv.Itoa(int(request.Parallel)),
		request.Info.EntryPoint,
	}
	environment := map[string]string{"PULUMI_CONFIG": string(config), "PULUMI_CONFIG_SECRET_KEYS": string(secret)}
	if err := h.begin(request.Info, nil); err != nil {
		return nil, err
	}
	program := h.program
	h.program = nil
	defer context.AfterFunc(ctx, h.cancel)()
	if err := json.NewEncoder(h.request).Encode([]any{append(arguments, request.Args...), environment}); err != nil {
		return nil, err
	}
	code, err := exitCode(program.Wait())
	switch {
	case err != nil:
		return nil, err
	case code == errorWasShown:
		return &pulumirpc.RunResponse{Bail: true}, nil
	case code != 0:
		return &pulumirpc.RunResponse{Error: fmt.Sprintf("the program ended with code %d", code)}, nil
	}
	return &pulumirpc.RunResponse{}, nil
}

// RunPlugin runs a policy pack, or a provider that has a PulumiPlugin.yaml, and passes on what it prints.
func (h *host) RunPlugin(
	request *pulumirpc.RunPluginRequest, stream grpc.ServerStreamingServer[pulumirpc.RunPluginResponse],
) error {
	closer, out, complaints, err := rpcutil.MakeRunPluginStreams(stream, false)
	if err != nil {
		return err
	}
	defer closer.Close()
	folder := request.Info.ProgramDirectory
	plugin := h.python(stream.Context(), request.Info, append([]string{"-u", folder}, request.Args...)...)
	plugin.Dir = request.Pwd
	plugin.Env = append(plugin.Env, request.Env...)
	plugin.Stdout, plugin.Stderr = out, complaints
	code, err := exitCode(plugin.Run())
	if err != nil {
		return err
	}
	return stream.Send(&pulumirpc.RunPluginResponse{
		Output: &pulumirpc.RunPluginResponse_Exitcode{Exitcode: int32(code)},
	})
}

// InstallDependencies creates the virtual environment if it is missing, and installs the requirements into it.
func (h *host) InstallDependencies(
	request *pulumirpc.InstallDependenciesRequest, stream grpc.ServerStreamingServer[pulumirpc.InstallDependenciesResponse],
) error {
	commands, err := installation(request.Info)
	if err != nil {
		return err
	}
	closer, out, complaints, err := rpcutil.MakeInstallDependenciesStreams(stream, false)
	if err != nil {
		return err
	}
	defer closer.Close()
	for _, words := range commands {
		call := exec.CommandContext(stream.Context(), words[0], words[1:]...)
		call.Dir = request.Info.ProgramDirectory
		call.Env = append(os.Environ(), "UV_PROJECT_ENVIRONMENT="+environment(request.Info))
		call.Stdout, call.Stderr = out, complaints
		if err := call.Run(); err != nil {
			return fmt.Errorf("`%s` failed: %w", strings.Join(words, " "), err)
		}
	}
	return nil
}

// installation lists the commands that install the requirements of a program or plugin.
func installation(info *pulumirpc.ProgramInfo) (commands [][]string, err error) {
	switch toolchain := option(info, "toolchain"); {
	case toolchain == "uv" && projectFile(info, "pyproject.toml") != "":
		return [][]string{{"uv", "sync", "--inexact"}}, nil
	case toolchain != "" && toolchain != "pip" && toolchain != "uv":
		return nil, fmt.Errorf("this CLI installs with pip or uv, not with %s: run that tool yourself", toolchain)
	}
	folder, requirements := environment(info), projectFile(info, "requirements.txt")
	if folder == "" && requirements != "" {
		return nil, errors.New("the project names no virtual environment: set runtime.options.virtualenv to .venv")
	}
	python := filepath.Join(folder, "bin", "python")
	if lacksEnvironment(info) {
		commands = append(commands, []string{"python3", "-m", "venv", folder})
	} else if pip, _ := filepath.Glob(filepath.Join(sitePackages(info), "pip")); pip == nil && requirements != "" {
		commands = append(commands, []string{python, "-m", "ensurepip"}) // uv leaves pip out
	}
	if requirements != "" {
		commands = append(commands, []string{python, "-m", "pip", "install", "-r", requirements})
	}
	return commands, nil
}

// projectFile finds a file beside the program or beside its Pulumi.yaml; empty if there is none.
func projectFile(info *pulumirpc.ProgramInfo, name string) string {
	for _, folder := range []string{info.ProgramDirectory, info.RootDirectory} {
		if _, err := os.Stat(filepath.Join(folder, name)); err == nil {
			return filepath.Join(folder, name)
		}
	}
	return ""
}

// lacksEnvironment reports whether a program or plugin names a virtual environment that does not exist.
func lacksEnvironment(info *pulumirpc.ProgramInfo) bool {
	_, err := os.Stat(filepath.Join(environment(info), "bin", "python"))
	return environment(info) != "" && err != nil
}

func option(info *pulumirpc.ProgramInfo, name string) string {
	return info.GetOptions().GetFields()[name].GetStringValue()
}

func (h *host) About(ctx context.Context, request *pulumirpc.AboutRequest) (*pulumirpc.AboutResponse, error) {
	python := h.python(ctx, request.Info, "--version")
	said, err := python.Output()
	return &pulumirpc.AboutResponse{
		Executable: python.Path, Version: strings.TrimSpace(strings.TrimPrefix(string(said), "Python ")),
	}, err
}

// GetProgramDependencies reads the names of what is installed.
func (h *host) GetProgramDependencies(
	_ context.Context, request *pulumirpc.GetProgramDependenciesRequest,
) (*pulumirpc.GetProgramDependenciesResponse, error) {
	found, err := filepath.Glob(filepath.Join(sitePackages(request.Info), "*.dist-info"))
	answer := &pulumirpc.GetProgramDependenciesResponse{}
	for _, folder := range found {
		name, number, _ := strings.Cut(strings.TrimSuffix(filepath.Base(folder), ".dist-info"), "-")
		answer.Dependencies = append(answer.Dependencies, &pulumirpc.DependencyInfo{Name: name, Version: number})
	}
	return answer, err
}

// environment is the virtual environment of a program or plugin; empty if it names none.
func environment(info *pulumirpc.ProgramInfo) string {
	named := option(info, "virtualenv")
	if named == "" && option(info, "toolchain") == "uv" {
		named = ".venv"
	}
	if named == "" || filepath.IsAbs(named) {
		return named
	}
	return filepath.Join(info.RootDirectory, named)
}

func sitePackages(info *pulumirpc.ProgramInfo) string {
	return filepath.Join(environment(info), "lib", "python3*", "site-packages")
}

// python is a call of a program's Python, which is interrupted when the deployment or the request ends.
func (h *host) python(ctx context.Context, info *pulumirpc.ProgramInfo, arguments ...string) *exec.Cmd {
	ctx, end := context.WithCancel(ctx)
	context.AfterFunc(h.cancelled, end)
	call := exec.CommandContext(ctx, "python3", arguments...)
	call.Env = os.Environ()
	if folder := environment(info); folder != "" {
		binaries := filepath.Join(folder, "bin")
		call = exec.CommandContext(ctx, filepath.Join(binaries, "python"), arguments...)
		path := binaries + string(os.PathListSeparator) + os.Getenv("PATH")
		call.Env = append(os.Environ(), "VIRTUAL_ENV="+folder, "PATH="+path)
	}
	call.Cancel = func() error { return call.Process.Signal(os.Interrupt) }
	call.WaitDelay = grace
	return call
}

// exitCode is what a process ended with; an error if it could not be run.
func exitCode(err error) (int, error) {
	var ended *exec.ExitError
	if errors.As(err, &ended) {
		return ended.ExitCode(), nil
	}
	return 0, err
}
