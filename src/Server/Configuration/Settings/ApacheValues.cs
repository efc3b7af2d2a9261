namespace Coordination.Server.Configuration;

/// <summary>
/// Reproduces how Apache ZooKeeper treats invalid values. Apache rejects an invalid value of a key that its <c>zoo.cfg</c> parser knows.
/// But it reads most settings as Java system properties, where an invalid number means the default and an invalid Boolean means false.
/// </summary>
internal static class ApacheValues
{
    /// <summary>The groups that tolerate invalid values. Security is excluded, so that a typo cannot disable a protection.</summary>
    private static readonly SettingGroup[] Lenient =
    [
        ClientSettings.Sessions, ClientSettings.Limits, DataSettings.Directories, DataSettings.Log, DataSettings.Snapshots,
        EnsembleSettings.Limits, EnsembleSettings.Election, LearnerSettings.Learners, ThrottleSettings.Throttles, ZnodeSettings.Znodes,
    ];

    /// <summary>Whether a comment or quotes may be stripped from a value. Free text stays unchanged, as it can be a password.</summary>
    public static bool AllowsComment(ServerSetting setting, string value) => setting.Key switch
    {
        // Apache reads `skipACL=yes # ...` as "no" and `forceSync=no # ...` as "yes". Stripping the comment would turn off ACLs or fsync.
        "skipACL" or "forceSync" => false,
        "4lw.commands.whitelist" or "enforce.auth.schemes" => true,
        _ => !setting.Accepts(value),
    };

    /// <summary>Returns the replacement for an invalid value, or null if the value is valid or must prevent startup.</summary>
    public static string? Correct(ServerSetting setting, string value, CoordinationServerOptions options)
    {
        bool isNumber = Setting.TryParse(value, out long number);
        switch (setting.Key)
        {
            case "clientPortAddress":
                return value.Length == 0 ? "127.0.0.1" : null;
            case "minSessionTimeout" when isNumber && number is 0 or < -1:
                return "1";
            case var _ when setting.Accepts(value):
                return null;
            case "skipACL":
                return "no";
            case "forceSync" or "leaderServes":
                return "yes";
            case "autopurge.snapRetainCount" or "autopurge.purgeInterval" or "maxClientCnxns" or "clientPortListenBacklog"
                or "connectToLearnerMasterLimit" or "observerMasterPort":
                return isNumber && number < setting.Bounds.Min ? Invariant($"{setting.Bounds.Min}") : null;
            case "snapCount" or "maxCnxns" or "globalOutstandingLimit" or "jute.maxbuffer" or "preAllocSize" or "fsync.warningthresholdms"
                when isNumber:
                return Invariant($"{Math.Clamp(number, setting.Bounds.Min, setting.Bounds.Max)}");
            case var _ when !IsSystemProperty(setting):
                return null;
            default:
                return setting.Accepts("no") ? "no" : setting.Show(options);
        }
    }

    private static bool IsSystemProperty(ServerSetting setting) =>
        setting.Key is not ("tickTime" or "minSessionTimeout" or "maxSessionTimeout" or "initLimit" or "syncLimit" or "electionAlg"
            or "cnxTimeout" or "peerType" or "standaloneEnabled" or "reconfigEnabled" or "quorumListenOnAllIPs" or "localSessionsEnabled"
            or "localSessionsUpgradingEnabled")
        && !setting.Key.StartsWith("coordination.", StringComparison.Ordinal)
        && Array.Exists(Lenient, group => group.Settings.Contains(setting));
}
