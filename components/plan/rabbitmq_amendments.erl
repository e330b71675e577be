%% The functions of RabbitMQ that rabbitmq_amend.escript replaces or adds, each under its module.
%% A replaced function stays there as original_NAME. messaging/devices/rabbit_rules.py has the same names.

-in(rabbit_mqtt_util).

%% RabbitMQ turns / into . and + into *, and so confuses devices/s.1 with devices/s/1. Swapping loses nothing.
mqtt_to_amqp(Topic) -> <<"#t.", (swapped(Topic))/binary>>.

%% The store of retained messages calls this with topics, too. The prefix tells them from routing keys.
amqp_to_mqtt(<<"#t.", Key/binary>>) -> swapped(Key);
amqp_to_mqtt(Topic) -> Topic.

swapped(Text) ->
    << <<(case Byte of $/ -> $.; $. -> $/; $+ -> $*; $* -> $+; _ -> Byte end)>> || <<Byte>> <= Text >>.

padding() ->
    Topic = <<"$messaging/padding">>,
    Message = #mqtt_msg{retain = false, qos = 0, topic = Topic, dup = false, payload = <<>>, props = #{}},
    mc:init(mc_mqtt, Message, #{x => <<>>, rk => [mqtt_to_amqp(Topic)]}).

-in(rabbit_mqtt_processor).

%% Only a certificate logs in. Many devices send some user name or password, too, which counts for nothing.
creds(User, _Password, none) ->
    case application:get_env(rabbitmq_mqtt, allow_anonymous) of
        {ok, true} when User =:= <<"$bridge">> -> {ok, <<"bridge">>, none};
        {ok, true} -> {ok, <<"anonymous">>, none};
        _ -> nocreds
    end;
creds(_User, _Password, NameInCertificate) ->
    original_creds(undefined, undefined, NameInCertificate).

-in(rabbit_fifo_client).

%% The bridge has the only quorum queue. There, no message expires, and each waits for the bridge's
%% acknowledgement as with QoS 1, which the annotation d stands for.
%%
%% The queue reads a fixed number of messages ahead, whatever their size, so a backlog of large ones would
%% not fit into memory. An empty message for each 128 KiB takes one of these places; the bridge skips it.
enqueue(Queue, Correlation, Message, #state{queue_status = go} = State) ->
    Kept = mc:set_annotation(d, true, mc:set_ttl(undefined, Message)),
    {Properties, Payload} = mc:size(Message),
    padded((Properties + Payload) div 131072, Queue, original_enqueue(Queue, Correlation, Kept, State));
enqueue(Queue, Correlation, Message, State) ->
    original_enqueue(Queue, Correlation, Message, State).

padded(0, _Queue, Result) ->
    Result;
padded(Count, Queue, {ok, State, Actions}) ->
    {ok, Next, More} = original_enqueue(Queue, undefined, rabbit_mqtt_util:padding(), State),
    padded(Count - 1, Queue, {ok, Next, Actions ++ More}).

-in(rabbit_prometheus_handler).

%% On a platform with users, the metrics need the services' login. RabbitMQ's own check would need that
%% password in its definitions, and would let it log in elsewhere.
is_authorized(Request, Context) ->
    case os:getenv("MESSAGING_LOGIN_FILE") of
        false ->
            {true, Request, Context};
        File ->
            {ok, Login} = file:read_file(File),
            Wanted = crypto:hash(sha256, <<"Basic ", (base64:encode(Login))/binary>>),
            case crypto:hash(sha256, cowboy_req:header(<<"authorization">>, Request, <<>>)) of
                Wanted -> {true, Request, Context};
                _ -> {{false, <<"Basic realm=\"messaging\"">>}, Request, Context}
            end
    end.
