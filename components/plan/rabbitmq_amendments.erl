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

-in(rabbit_mqtt_packet).

%% RabbitMQ 4.0 copies an unfinished packet for each piece that arrives: 16 MiB would take 400 of memory.
parse_packet(Piece, Fixed, Length, Version) when byte_size(Piece) < Length ->
    collected([Piece], Length - byte_size(Piece), fun(All) -> parse_packet(All, Fixed, Length, Version) end);
%% 6 is PUBREL, which RabbitMQ does not know.
parse_packet(<<Id:16, Rest/binary>>, #mqtt_packet_fixed{type = 6} = Fixed, 2, Version) when Version < 5 ->
    {ok, #mqtt_packet{fixed = Fixed, variable = Id}, Rest, Version};
parse_packet(Bytes, Fixed, Length, Version) ->
    original_parse_packet(Bytes, Fixed, Length, Version).

collected(Pieces, Missing, Parse) when Missing =< 0 ->
    Parse(iolist_to_binary(lists:reverse(Pieces)));
collected(Pieces, Missing, Parse) ->
    {more, fun(Piece) -> collected([Piece | Pieces], Missing - byte_size(Piece), Parse) end}.

-in(rabbit_mqtt_retained_msg_store_dets).

%% RabbitMQ finds no retained message for a filter with + or #. This sorted index of topics does, and reads
%% only those that begin like the filter.
open_table(Folder, VHost) ->
    ets:whereis(retained_topics) =:= undefined andalso ets:new(retained_topics, [ordered_set, named_table]),
    Opened = original_open_table(Folder, VHost),
    [dets:foldl(fun(#retained_message{topic = Topic}, _) -> index(Topic) end, true, Table)
     || {ok, Table} <- [Opened]],
    Opened.

insert(Topic, Message, Store) ->
    index(Topic),
    original_insert(Topic, Message, Store).

delete(Topic, Store) ->
    ets:delete(retained_topics, levels(Topic)),
    original_delete(Topic, Store).

topics(Filter) ->
    Pattern = lists:foldr(fun(<<"#">>, _) -> '_'; (<<"+">>, Rest) -> ['_' | Rest]; (Level, Rest) -> [Level | Rest] end,
                          [], levels(Filter)),
    ets:select(retained_topics, [{{Pattern, '$1'}, [], ['$1']}]).

index(Topic) -> ets:insert(retained_topics, {levels(Topic), binary:copy(Topic)}).

levels(Topic) -> [binary:copy(Level) || Level <- binary:split(Topic, <<"/">>, [global])].

-in(rabbit_mqtt_processor).

%% The bridge has got each retained message when it was published.
send_retained_messages(_Subscriptions, #state{cfg = #cfg{client_id = <<"bridge">>}} = State) ->
    State;
send_retained_messages(Subscriptions, State) ->
    original_send_retained_messages(
        [{Topic, Qos} || {Filter, Qos} <- Subscriptions, Topic <- rabbit_mqtt_retained_msg_store_dets:topics(Filter)],
        State).

%% Before MQTT 5, RabbitMQ takes QoS 2 as QoS 1 and answers with PUBACK, so a strict client would send the
%% message for ever. Here it gets PUBREC for its PUBLISH (3), and PUBCOMP for its PUBREL (6).
process_packet(#mqtt_packet{fixed = #mqtt_packet_fixed{type = 3, qos = Qos}, variable = Head} = Packet, State) ->
    Key = {wants_pubrec, Head#mqtt_packet_publish.packet_id},
    case Qos of 2 -> put(Key, true); _ -> erase(Key) end,
    original_process_packet(Packet, State);
process_packet(#mqtt_packet{fixed = #mqtt_packet_fixed{type = 6}, variable = Id}, State) ->
    (State#state.cfg#cfg.send_fun)(<<16#70, 2, Id:16>>),
    {ok, State};
process_packet(Packet, State) ->
    original_process_packet(Packet, State).

send_puback(Id, Reason, State) ->
    case erase({wants_pubrec, Id}) of
        true -> (State#state.cfg#cfg.send_fun)(<<16#50, 2, Id:16>>);
        undefined -> original_send_puback(Id, Reason, State)
    end.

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
