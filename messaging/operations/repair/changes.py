"""Says what the steps of a repair change. Pure."""

from collections.abc import Iterator

from messaging.operations.repair import plan
from messaging.operations.repair.loss import summary
from messaging.texts.text import counted, short_list


def describe(*steps: plan.RepairStep) -> Iterator[str]:  # noqa: C901, PLR0912 - one case for each kind of step
    """Yields a line for each change that the steps make."""
    for step in steps:
        match step:
            case plan.CleanUp(items, topics):
                yield from (f"remove the {item.kind} {item.name}, which a killed run left" for item in items)
                yield from (f"add the topic {name}, which a killed run left, to the state" for name in topics)
            case plan.RemoveStranded(items):
                yield from (
                    f"remove the stopped container {item.name}, whose network is gone" for item in items
                )
            case plan.Start(statuses):
                yield from (f"start {name} ({status})" for name, status in statuses.items())
            case plan.Reconnect(name, networks):
                yield f"connect {name} to the network {', '.join(networks)}"
            case plan.Restart(name, kind):
                yield f"restart {name} ({kind})"
            case plan.TakeOut(name, kind):
                yield f"let other brokers lead in place of {name} ({kind}), and restart it if that is safe"
            case plan.GiveBack(name):
                yield f"let {name} lead its partitions again"
            case plan.MendFiles(name, paths):
                yield f"restart {name} without its damaged files: {short_list(paths)}"
            case plan.MendLogs(_, mends):
                yield from (line for mend in mends for line in mend.changes())
            case plan.MendSegment(mend):
                yield from mend.changes()
            case plan.RebuildReplica(partition, name, source):
                yield f"rebuild the replica of {partition} on {name} from that on {source}"
            case plan.CopyBatches(partition, batches):
                yield from (
                    f"replace the batch at offset {offsets} of {partition} on {name} with an intact copy"
                    for name, offsets in batches
                )
            case plan.FinishRebuild(name):
                yield f"finish the rebuild of a replica on {name}"
            case plan.RestartExporters(names):
                yield from (f"restart {name}, so that it measures the mounted disk" for name in names)
            case plan.RevertSetting(subject, change) | plan.RevertLevel(subject, change):
                values = f"{change.actual or 'not set'} -> {change.declared or 'not set'}"
                yield f"revert {change.name} of {subject}: {values}"
            case plan.SetPasswords(users):
                yield from (f"set the deployed password of {user} again" for user in users)
            case plan.Recreate(items):
                yield from (
                    f"make the {item.kind} {item.name} again{item.host and f' on host {item.host}'}"
                    for item in items
                )
            case plan.ForgetAcls(urns):
                yield f"create {counted(len(urns), 'ACL')} again, which may be lost"
            case plan.ElectLeaders(_, during):
                yield from describe(*during)
            case plan.RecreateLostData(registries, _, topics, subjects, registers):
                yield from (f"restart {name}, which answers from memory" for name in registries)
                yield f"make available again, without the lost data: {summary(topics, subjects)}"
                if not registers:
                    yield "register no schema: run `messaging restore`, and then `pulumi up`"
