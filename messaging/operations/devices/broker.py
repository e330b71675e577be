"""Reads and changes the devices' users in RabbitMQ, with one call for any number of them.

A revoked user is tagged and loses its permissions, but stays. So the broker remembers a revocation that
Kafka has missed, and no slower command admits that user again. Deleting a user would also scan all others.
"""

import json
import secrets
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from messaging.devices import names
from messaging.devices.permissions import BrokerUser, Permissions, Session
from messaging.docker.commands import TIMED_OUT, run_in
from messaging.docker.docker_engine import connected
from messaging.docker.files import put_files
from messaging.errors import CommandError

_FOLDER = "/var/lib/rabbitmq"
_READ_SECONDS = 60
_CHANGE_SECONDS = 1800
_MARK = "result:"
_CALL = 'printf "%s\\n" "$1" | erl_call -sname "$RABBITMQ_NODENAME" -R -e -fetch_stdout'
"""Erlang's own client. `rabbitmqctl eval` would start a second Erlang, which takes seconds on a busy host."""

# Since RabbitMQ 4.4, tags are binaries instead of atoms.
_SHARED = """
IsRevoked = fun(All) -> lists:member(<<"revoked">>, lists:map(fun rabbit_data_coercion:to_binary/1, All)) end,
"""

_READ = """
Of = fun(Rows, Keys) -> maps:from_list(
    [{proplists:get_value(user, Row), [proplists:get_value(Key, Row) || Key <- Keys]} || Row <- Rows]) end,
Resources = Of(rabbit_auth_backend_internal:list_permissions(), [configure, write, read]),
Topics = Of(rabbit_auth_backend_internal:list_topic_permissions(), [write, read]),
Digest = fun(User) when is_map_key(User, Resources) ->
                 Texts = maps:get(User, Resources) ++ maps:get(User, Topics, []),
                 binary:encode_hex(binary:part(crypto:hash(sha256, lists:join(10, Texts)), 0, 8));
            (_) -> <<>> end,
maps:from_list([{User, [IsRevoked(Tags), Digest(User)]}
    || {User, [Tags]} <- maps:to_list(Of(rabbit_auth_backend_internal:list_users(), [tags]))])
"""

# Each change waits for the disk, so many run at once. Topic permissions come before the permission to
# connect: a user without them may use all topics. RabbitMQ checks a subscription only when it is made, so
# Prune deletes sessions with forbidden ones: before a device can resume its session, and again for those that
# were made meanwhile.
_CHANGE = """
{ok, Text} = file:read_file(File),
ok = file:delete(File),
#{<<"admit">> := Admitted, <<"revoke">> := Revoked, <<"suspend">> := Suspended,
  <<"disconnect">> := Disconnected, <<"queues">> := Queues, <<"sessions">> := Sessions} =
    rabbit_json:decode(Text),
Users = rabbit_auth_backend_internal, Host = <<"/">>, By = <<"messaging">>,
Each = fun(Act, Items) ->
    Shares = maps:groups_from_list(fun(Item) -> erlang:phash2(Item, 64) end, Items),
    Workers = [spawn_monitor(fun() -> lists:foreach(Act, Share) end) || Share <- maps:values(Shares)],
    [] = [Why || {_, Ref} <- Workers, Why <- [receive {'DOWN', Ref, _, _, End} -> End end], Why =/= normal]
end,
Create = fun(User, Tags) -> Users:put_user(#{name => User, password_hash => <<>>, tags => Tags}, By) end,
Admit = fun([User, Configure, Write, Read, Publish, Subscribe]) ->
    Tags = case Users:lookup_user(User) of
        {ok, Known} -> internal_user:get_tags(Known);
        {error, not_found} -> Create(User, []), []
    end,
    IsRevoked(Tags) orelse begin
        ok = Users:set_topic_permissions(User, Host, <<"amq.topic">>, Publish, Subscribe, By),
        ok = Users:set_permissions(User, Host, Configure, Write, Read, By)
    end
end,
Suspend = fun(User) -> ok = Users:clear_permissions(User, Host, By) end,
Revoke = fun(User) ->
    case Users:exists(User) of
        true -> ok = Users:set_tags(User, [revoked], By), Suspend(User);
        false -> Create(User, [<<"revoked">>])
    end
end,
Disconnect = fun Again(Unwanted, Tries) ->
    Open = [Connection || Connection <- rabbit_connection_tracking:list(),
        lists:any(fun(Field) -> is_map_key(Field, Unwanted) end, tuple_to_list(Connection))],
    Pids = [Pid || Connection <- Open, Pid <- tuple_to_list(Connection), is_pid(Pid), is_process_alive(Pid)],
    if Pids =:= [] -> ok;
       Tries =:= 0 -> [exit(Pid, kill) || Pid <- Pids];
       true -> rabbit_connection_tracking:close_connections(Open, "its login has changed", 0),
               timer:sleep(200), Again(Unwanted, Tries - 1)
    end
end,
Delete = fun(Name) ->
    case rabbit_amqqueue:lookup(rabbit_misc:r(Host, queue, Name)) of
        {ok, Queue} -> catch rabbit_amqqueue:delete(Queue, false, false, By);
        _ -> ok
    end
end,
Prune = fun() ->
    Bindings = rabbit_binding:list_for_source(rabbit_misc:r(Host, exchange, <<"amq.topic">>)),
    Keys = maps:groups_from_list(fun({binding, _, _, {resource, _, _, Name}, _}) -> Name end,
                                 fun({binding, _, Key, _, _}) -> Key end, Bindings),
    Forbidden = [{User, Name} || [User, Allowed, Names] <- Sessions, Name <- Names,
                                 Key <- maps:get(Name, Keys, []), re:run(Key, Allowed) =:= nomatch],
    Disconnect(maps:from_list(Forbidden), 10),
    Each(Delete, lists:usort([Name || {_, Name} <- Forbidden]))
end,
global:trans({messaging_devices, self()}, fun() ->
    Each(Revoke, Revoked),
    Each(Suspend, Suspended),
    Disconnect(maps:from_keys(Revoked ++ Suspended, true), 10),
    Prune(),
    Each(Admit, Admitted),
    Prune(),
    Disconnect(maps:from_keys(Disconnected, true), 10),
    Each(Delete, Queues)
end, [node()]),
true
"""


class BrokerError(CommandError):
    """RabbitMQ does not run, or has refused."""


@dataclass(frozen=True, kw_only=True, slots=True)
class Broker:
    """The container of a stack's RabbitMQ."""

    docker_host: str
    name: str
    id: str
    """Another checkout's container may have the same name."""

    def users(self, seconds: int = _READ_SECONDS) -> dict[str, BrokerUser]:
        """Returns the users that are devices."""
        users = json.loads(self._evaluate(_READ, seconds))
        return {
            login: BrokerUser(is_revoked, digest.lower())
            for login, (is_revoked, digest) in users.items()
            if names.stem_of(login)
        }

    def change(
        self,
        *,
        admit: Mapping[str, Permissions] | None = None,
        revoke: Collection[str] = (),
        suspend: Collection[str] = (),
        disconnect: Collection[str] = (),
        queues: Collection[str] = (),
        sessions: Collection[Session] = (),
    ) -> None:
        """Changes users and deletes `queues`. Unlike a revoked user, a suspended one can be admitted again.

        Both are disconnected, and so are those of `sessions` that have a forbidden subscription, which
        ends the session. The broker finishes the change even if this process is killed.
        """
        work = {
            "admit": [[login, *permissions] for login, permissions in (admit or {}).items()],
            "revoke": [*revoke],
            "suspend": [*suspend],
            "disconnect": [*disconnect],
            "queues": [*queues],
            "sessions": [*sessions],
        }
        if any(work.values()):
            name = f"devices-{secrets.token_hex(8)}.json"
            code = f'File = "{_FOLDER}/{name}",{_CHANGE}'
            self._evaluate(code, _CHANGE_SECONDS, {name: json.dumps(work)})

    def reload_certificate(self) -> None:
        """Makes new connections see the certificate that is in the broker's file now."""
        self._evaluate("ssl:clear_pem_cache()", _READ_SECONDS)

    def _evaluate(self, code: str, seconds: int, files: Mapping[str, str] | None = None) -> str:
        """Runs Erlang expressions in the broker, and returns their value as JSON."""
        import docker  # loads slowly

        printed = f'io:put_chars(["{_MARK}", rabbit_json:encode(begin {_SHARED}{code} end), 10]).'
        with connected(self.docker_host) as client:
            try:
                if files:
                    put_files(client, self.id, _FOLDER, files, sync=False)
                command = ["sh", "-c", _CALL, "sh", printed]
                result = run_in(client, self.id, command, seconds=seconds, user="rabbitmq")
            except docker.errors.APIError:
                raise BrokerError(f"{self.name} does not run. `messaging health` says why") from None
        _, is_marked, answer = result.output.partition(_MARK)
        if result.code == TIMED_OUT:
            raise BrokerError(f"{self.name} has not answered within {seconds} s")
        if result.code or not is_marked:
            reason = " ".join(result.output.split())[:200]
            raise BrokerError(f"{self.name} is not ready: {reason}. See `messaging logs {self.name}`")
        return answer.partition("\n")[0]
