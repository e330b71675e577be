#!/usr/bin/env escript
%% Compiles the functions of a file into RabbitMQ's modules, from the source that these carry as debug
%% information. So the public image and the built one behave alike. A module is amended only once.

main([File, Plugins]) ->
    try
        {ok, Forms} = epp:parse_file(File, []),
        [amend(Module, Functions, Plugins) || {Module, Functions} <- by_module(Forms)]
    catch _:Reason ->
        io:format(standard_error,
                  "RabbitMQ does not start, because this image's version cannot be amended for devices: ~0P~n"
                  "Remove messaging:images.rabbitmq, or name the version in images/registry.yaml.~n",
                  [Reason, 30]),
        halt(1)
    end.

by_module(Forms) ->
    lists:foldl(fun({attribute, _, in, Module}, Found) -> [{Module, []} | Found];
                   ({function, _, _, _, _} = New, [{Module, Others} | Found]) -> [{Module, [New | Others]} | Found];
                   ({error, Reason}, _) -> error(Reason);
                   (_, Found) -> Found
                end, [], Forms).

amend(Module, Functions, Plugins) ->
    Beam = case filelib:wildcard(lists:concat([Plugins, "/*/ebin/", Module, ".beam"])) of
               [Path] -> Path;
               _ -> error({no_module, Module})
           end,
    {ok, {_, [{attributes, Attributes}]}} = beam_lib:chunks(Beam, [attributes]),
    lists:keymember(amended, 1, Attributes) orelse replace(Beam, compiled(Module, source(Beam), Functions)).

source(Beam) ->
    case beam_lib:chunks(Beam, [abstract_code]) of
        {ok, {_, [{abstract_code, {_, Forms}}]}} -> Forms;
        _ -> error({no_debug_information, Beam})
    end.

compiled(Module, Forms, Functions) ->
    Names = [{Name, Arity} || {function, _, Name, Arity, _} <- Functions],
    Exported = Names -- lists:append([Some || {attribute, _, export, Some} <- Forms]),
    Amend = fun({attribute, At, module, _} = Form) ->
                    [Form, {attribute, At, export, Exported}, {attribute, At, amended, true}];
               ({function, At, Name, Arity, Clauses} = Form) ->
                    case lists:member({Name, Arity}, Names) of
                        true -> [{function, At, list_to_atom(lists:concat([original_, Name])), Arity, Clauses}];
                        false -> [Form]
                    end;
               ({eof, _} = Form) -> Functions ++ [Form];
               (Form) -> [Form]
            end,
    case compile:forms(lists:flatmap(Amend, Forms), [return_errors, no_ssa_opt]) of
        {ok, _, Code} -> Code;
        {error, Errors, _} -> error({Module, Errors})
    end.

%% A power failure leaves the old module or the new one.
replace(Beam, Code) ->
    ok = file:write_file(Beam ++ ".new", Code, [sync]),
    ok = file:rename(Beam ++ ".new", Beam).
