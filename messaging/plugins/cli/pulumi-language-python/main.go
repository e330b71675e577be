// What the Pulumi CLI starts to run Python: the program, its policy pack, and providers written in Python.
//
// A CLI that Pulumi built brings its own. This one stands beside a CLI that was built from its Go modules.
// Both leave it to Pulumi's package `toolchain` to choose, create and fill the Python environment.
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
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/util/rpcutil"
	"github.com/pulumi/pulumi/sdk/v3/go/common/version"
	pulumirpc "github.com/pulumi/pulumi/sdk/v3/proto/go"
	"github.com/pulumi/pulumi/sdk/v3/python/toolchain"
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
	ctx context.Context, request *pulumirpc.GetRequiredPackagesRequest,
) (*pulumirpc.GetRequiredPackagesResponse, error) {
	tools, err := toolchainOf(request.Info, false)
	if err != nil {
		return nil, err
	}
	if err := tools.EnsureVenv(ctx, request.Info.ProgramDirectory, false, true, os.Stdout, os.Stderr); err != nil {
		return nil, err
	}
	found, err := pluginFiles(ctx, tools)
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
	return answer, h.begin(request.Info, packages)
}

// pluginFiles finds each installed pulumi-plugin.json. It fails where Pulumi's own host cannot list the packages.
func pluginFiles(ctx context.Context, tools toolchain.Toolchain) ([]string, error) {
	// With uv, making a command installs the packages and writes the lock file.
	if _, err := tools.Command(ctx); err != nil {
		return nil, err
	}
	folder, err := tools.VirtualEnvPath(ctx)
	if err != nil {
		return nil, err
	}
	packages := filepath.Join(literal.Replace(folder), "lib", "python3*", "site-packages")
	// `pip list` would start one more Python in each run, and fails only where pip is missing.
	if pip, _ := filepath.Glob(filepath.Join(packages, "pip")); pip == nil || !isPip(tools) {
		if _, err := tools.ListPackages(ctx, true); err != nil {
			return nil, err
		}
	}
	return filepath.Glob(filepath.Join(packages, "*", "pulumi-plugin.json"))
}

// isPip tells by the type, which the package does not export.
func isPip(tools toolchain.Toolchain) bool {
	pip, _ := toolchain.ResolveToolchain(toolchain.PythonOptions{Toolchain: toolchain.Pip})
	return reflect.TypeOf(tools) == reflect.TypeOf(pip)
}

// literal makes a path match only itself in a pattern.
var literal = strings.NewReplacer(`\`, `\\`, "[", `\[`, "*", `\*`, "?", `\?`)

// begin starts the Python of a program that is not known yet, if it has not begun.
func (h *host) begin(info *pulumirpc.ProgramInfo, packages []string) error {
	if h.program != nil {
		return nil
	}
	tools, err := toolchainOf(info, false)
	if err != nil {
		return err
	}
	if err := tools.ValidateVenv(h.cancelled); err != nil {
		return err
	}
	if h.program, err = h.python(h.cancelled, tools, append([]string{"-u", "-c", beginning}, packages...)...); err != nil {
		return err
	}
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
	tools, err := toolchainOf(request.Info, request.Kind != string(apitype.AnalyzerPlugin))
	if err != nil {
		return err
	}
	folder := request.Info.ProgramDirectory
	plugin, err := h.python(stream.Context(), tools, append([]string{"-u", folder}, request.Args...)...)
	if err != nil {
		return err
	}
	plugin.Dir = request.Pwd
	plugin.Env = append(plugin.Environ(), request.Env...)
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
	tools, err := toolchainOf(request.Info, request.IsPlugin)
	if err != nil {
		return err
	}
	closer, out, complaints, err := rpcutil.MakeInstallDependenciesStreams(stream, false)
	if err != nil {
		return err
	}
	defer closer.Close()
	folder := request.Info.ProgramDirectory
	return tools.InstallDependencies(stream.Context(), folder, request.UseLanguageVersionTools, true, out, complaints)
}

func (h *host) About(ctx context.Context, request *pulumirpc.AboutRequest) (*pulumirpc.AboutResponse, error) {
	tools, err := toolchainOf(request.Info, false)
	if err != nil {
		return nil, err
	}
	// The CLI asks in each run, and the toolchain's own answer would start pip.
	python, err := h.python(ctx, tools, "--version")
	if err != nil {
		return nil, err
	}
	said, err := python.Output()
	return &pulumirpc.AboutResponse{
		Executable: python.Path, Version: strings.TrimSpace(strings.TrimPrefix(string(said), "Python ")),
	}, err
}

// GetProgramDependencies lists what is installed.
func (h *host) GetProgramDependencies(
	ctx context.Context, request *pulumirpc.GetProgramDependenciesRequest,
) (*pulumirpc.GetProgramDependenciesResponse, error) {
	tools, err := toolchainOf(request.Info, false)
	if err != nil {
		return nil, err
	}
	packages, err := tools.ListPackages(ctx, request.TransitiveDependencies)
	answer := &pulumirpc.GetProgramDependenciesResponse{}
	for _, each := range packages {
		answer.Dependencies = append(answer.Dependencies, &pulumirpc.DependencyInfo{Name: each.Name, Version: each.Version})
	}
	return answer, err
}

// toolchainOf chooses pip, uv or Poetry. Unless the options name one, a lock file here or above decides.
func toolchainOf(info *pulumirpc.ProgramInfo, isProvider bool) (toolchain.Toolchain, error) {
	options := toolchain.PythonOptions{
		Root: info.GetRootDirectory(), ProgramDir: info.GetProgramDirectory(), Virtualenv: option(info, "virtualenv"),
	}
	named := option(info, "toolchain")
	switch named {
	case "":
		options.Toolchain = toolchain.Auto
	case "pip":
		options.Toolchain = toolchain.Pip
	case "uv":
		options.Toolchain = toolchain.Uv
	case "poetry":
		options.Toolchain = toolchain.Poetry
	default:
		return nil, fmt.Errorf("runtime.options.toolchain is %q; allowed are pip, uv and poetry", named)
	}
	if isProvider && options.Virtualenv == "" && (named == "" || named == "pip") {
		options.Virtualenv = "venv" // Pulumi runs no provider in the system's Python
	}
	return toolchain.ResolveToolchain(options)
}

func option(info *pulumirpc.ProgramInfo, name string) string {
	return info.GetOptions().GetFields()[name].GetStringValue()
}

// python is a call of a program's Python, which is interrupted when the deployment or the request ends.
func (h *host) python(ctx context.Context, tools toolchain.Toolchain, arguments ...string) (*exec.Cmd, error) {
	ctx, end := context.WithCancel(ctx)
	context.AfterFunc(h.cancelled, end)
	call, err := tools.Command(ctx, arguments...)
	if err != nil {
		return nil, err
	}
	call.Cancel = func() error { return call.Process.Signal(os.Interrupt) }
	call.WaitDelay = grace
	return call, nil
}

// exitCode is what a process ended with; an error if it could not be run.
func exitCode(err error) (int, error) {
	var ended *exec.ExitError
	if errors.As(err, &ended) {
		return ended.ExitCode(), nil
	}
	return 0, err
}
