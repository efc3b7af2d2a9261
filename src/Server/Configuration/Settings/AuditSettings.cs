namespace Coordination.Server.Configuration;

internal static class AuditSettings
{
    public static SettingGroup Audit { get; } = new("Audit log",
    [
        Setting.Switch("audit.enable", o => o.AuditEnabled, (o, v) => o.AuditEnabled = v,
            "Whether the server writes the [audit log](../server/audit-log.md), which records who changed which znode."),
    ]);
}
