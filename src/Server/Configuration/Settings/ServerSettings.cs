namespace Coordination.Server.Configuration;

/// <summary>All known settings: supported, refused at startup, and ignored.</summary>
internal static class ServerSettings
{
    public static IReadOnlyList<SettingGroup> Groups { get; } =
    [
        DataSettings.Directories,
        ClientSettings.Listening,
        ClientSettings.Sessions,
        ClientSettings.Limits,
        EnsembleSettings.Limits,
        EnsembleSettings.Election,
        LearnerSettings.Learners,
        ThrottleSettings.Throttles,
        SecuritySettings.Access,
        TlsSettings.Tls,
        QuorumSecuritySettings.Members,
        AuditSettings.Audit,
        ZnodeSettings.Znodes,
        DataSettings.Log,
        DataSettings.Snapshots,
        DataSettings.Reserve,
        DataSettings.Memory,
        OperationSettings.Monitoring,
        AdminSettings.Http,
        OperationSettings.Measurement,
    ];

    public static IReadOnlyList<ServerSetting> Supported { get; } = [.. Groups.SelectMany(static group => group.Settings)];

    private static readonly Dictionary<string, ServerSetting> ByKey = Supported
        .SelectMany(static setting => setting.Names, static (setting, name) => (setting, name))
        .ToDictionary(static pair => pair.name, static pair => pair.setting, StringComparer.Ordinal);

    /// <summary>Finds a setting by its key, with or without the prefix <c>zookeeper.</c>.</summary>
    public static ServerSetting? Find(string key) => ByKey.GetValueOrDefault(Plain(key));

    /// <summary>Returns the canonical spelling of a key, ignoring case. An unknown key is returned without its prefix.</summary>
    public static string SpellingOf(string key)
    {
        string plain = Plain(key);
        return ByKey.Keys.FirstOrDefault(name => name.Equals(plain, StringComparison.OrdinalIgnoreCase)) ?? plain;
    }

    public static UnsupportedSetting? FindRefused(string key) => Find(RefusedSettings.Table, key);

    public static UnsupportedSetting? FindIgnored(string key) => Find(IgnoredSettings.Table, key);

    /// <summary>Removes the prefix <c>zookeeper.</c>, which Apache uses for system properties.</summary>
    public static string Plain(string key) => key.StartsWith("zookeeper.", StringComparison.Ordinal) ? key["zookeeper.".Length..] : key;

    private static UnsupportedSetting? Find(IReadOnlyList<UnsupportedSetting> table, string key)
    {
        string plain = Plain(key);
        return table.FirstOrDefault(setting => setting.Covers(plain));
    }
}
