namespace Coordination.Server.Configuration;

internal static class ZnodeSettings
{
    public static SettingGroup Znodes { get; } = new("Znodes",
    [
        Setting.Milliseconds("znode.container.checkIntervalMs", (1, int.MaxValue), o => o.ContainerCheckInterval, (o, v) => o.ContainerCheckInterval = v,
            "The interval between checks for empty containers. Unless `znode.container.maxPerMinute` is set, the server checks sooner when "
            + "10,000 or more containers have been added."),
        Setting.Number("znode.container.maxPerMinute", "znodes", (1, int.MaxValue), o => o.ContainersPerMinute, (o, v) => o.ContainersPerMinute = (int)v,
            "The maximum number of empty containers and expired TTL znodes deleted per minute. The default means no limit."),
        Setting.Milliseconds("znode.container.maxNeverUsedIntervalMs", (0, int.MaxValue), o => o.ContainerMaxNeverUsed, (o, v) => o.ContainerMaxNeverUsed = v,
            "How long a container that has never had a child is kept. 0 means forever, unless the tree is above its memory limit."),
        Setting.Switch("extendedTypesEnabled", o => o.ExtendedTypes, (o, v) => o.ExtendedTypes = v,
            "Whether clients can create TTL znodes. Existing TTL znodes expire regardless."),
        Setting.Switch("enforceQuota", o => o.EnforceQuota, (o, v) => o.EnforceQuota = v,
            "Whether writes that exceed a hard quota are rejected. With `no`, they are only logged."),
        Setting.Switch("reconfigEnabled", o => o.ReconfigEnabled, (o, v) => o.ReconfigEnabled = v,
            "Whether members can be changed while the ensemble runs. Use the same value on all members. A standalone server always "
            + "rejects reconfiguration: with error -123 if this is off, and -6 if it is on."),
    ]);
}
