namespace Coordination.Server.Configuration;

/// <summary>The settings of the audit log.</summary>
internal static class AuditSettings
{
    /// <summary>The settings, as the documentation groups them.</summary>
    public static SettingGroup Audit { get; } = new("Audit log",
    [
        Setting.Switch("audit.enable", o => o.AuditEnabled, (o, v) => o.AuditEnabled = v,
            "Whether the server writes the [audit log](../server/audit-log.md), which records who changed which znode."),
    ]);
}
