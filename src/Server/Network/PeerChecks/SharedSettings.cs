using System.Globalization;
using System.Security.Cryptography;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>One member's values of the settings that all members must share. Immutable.</summary>
internal sealed class SharedSettings(long server, Dictionary<string, string> values)
{
    public const string ProcessKey = "process";

    private const string Secret = "coordination.ensembleSecretFile";
    private const string Memory = "coordination.memoryLimitInKb";
    private const string SuperUserTrust = "coordination.superUserTrustStore";
    private const string None = "none";
    private const string AccessVaries = "A client's permissions depend on the member that handles its request";
    private const string TimeoutVaries = "A session's timeout can change when it moves to another member";
    private const string LeaderDecides = "The same request can succeed under one leader and fail under the next";

    /// <summary>The default memory limit comes from the machine's memory, which varies slightly between machines of one size.</summary>
    private const double MemoryTolerance = 0.1;

    private static readonly (string Key, string Effect)[] Rules =
    [
        (Secret, "A session expires when it moves between these members"),
        (Memory, "The member with less memory may be unable to take over the other's load"),
        ("jute.maxbuffer", "A large write can keep the member with the lower limit out of the ensemble"),
        ("tickTime", "A member can time out while it waits for the other's pings"),
        ("minSessionTimeout", TimeoutVaries),
        ("maxSessionTimeout", TimeoutVaries),
        ("reconfigEnabled", "The members can end up with different member lists"),
        ("extendedTypesEnabled", LeaderDecides),
        ("enforceQuota", LeaderDecides),
        ("skipACL", AccessVaries),
        ("coordination.inheritAcls", AccessVaries),
        ("coordination.ignoreRevocations", AccessVaries),
        (SuperUserTrust, AccessVaries),
    ];

    public long Server => server;

    /// <summary>The sender's <see cref="PeerCheck.Process"/>.</summary>
    public string? Process => Find(ProcessKey);

    /// <summary>The memory limit in bytes: <see cref="long.MaxValue"/> if there is none, and null if the member did not report it.</summary>
    public long? MemoryLimit =>
        long.TryParse(values.GetValueOrDefault(Memory), CultureInfo.InvariantCulture, out long limit) && limit > 0 ? limit : null;

    /// <param name="secretProof">A value derived from the session secret in use, or null if there is no secret.</param>
    public static SharedSettings Of(long server, CoordinationServerOptions options, byte[]? secretProof)
    {
        return new(server, Rules.ToDictionary(static rule => rule.Key, rule => ValueOf(rule.Key), StringComparer.Ordinal));

        string ValueOf(string key) => key switch
        {
            Secret => secretProof is null ? None : Convert.ToHexString(SHA256.HashData(secretProof), 0, sizeof(long)),
            Memory => options.EffectiveMemoryLimit.ToString(CultureInfo.InvariantCulture),
            SuperUserTrust => options.Security.SuperUserTrustStore is null ? "missing" : "set",
            "minSessionTimeout" => options.EffectiveMinSessionTimeout.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture),
            "maxSessionTimeout" => options.EffectiveMaxSessionTimeout.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture),
            _ => ServerSettings.Find(key)!.Show(options),
        };
    }

    /// <summary>Reads the result of <see cref="Format"/>. Values end up in logs, so only short words and numbers are kept.</summary>
    public static SharedSettings Parse(long server, string text)
    {
        Dictionary<string, string> values = new(StringComparer.Ordinal);
        foreach (string line in text.Split('\n'))
        {
            if (line.Split('=') is [var key, { Length: <= 32 } value] && value.All(char.IsAsciiLetterOrDigit))
                values[key] = value;
        }

        return new SharedSettings(server, values);
    }

    public string Format() => string.Join('\n', values.Select(static pair => $"{pair.Key}={pair.Value}"));

    /// <summary>Describes each difference. A setting that only one side reports is skipped, so a later release can add settings.</summary>
    public (string Setting, string Text)[] Compare(SharedSettings other) =>
    [
        .. from rule in Rules
           where Differs(rule.Key, other)
           select (rule.Key, $"{Describe(rule.Key, other)}. {rule.Effect}. Use the same value on all members."),
    ];

    private string? Find(string key) => values.GetValueOrDefault(key);

    private bool Differs(string key, SharedSettings other)
    {
        if (key != Memory)
            return other.Find(key) is { } value && value != Find(key);

        return (MemoryLimit, other.MemoryLimit) is ({ } own, { } theirs) && Math.Abs(own - theirs) > MemoryTolerance * Math.Max(own, theirs);
    }

    private string Describe(string key, SharedSettings other)
    {
        if (key == Secret && Find(key) != None && other.Find(key) != None)
            return Invariant($"Servers {server} and {other.Server} have different session secrets ({key})");

        string name = key switch { Secret => $"The session secret ({key})", Memory => $"The memory limit ({key})", _ => key };
        return Invariant($"{name} is {Show(key)} on server {server} and {other.Show(key)} on server {other.Server}");
    }

    private string? Show(string key) => key switch
    {
        Secret => Find(key) == None ? "missing" : "set",
        Memory => MemoryLimit == long.MaxValue ? "off" : Invariant($"{MemoryLimit >> 20} MiB"),
        _ => Find(key),
    };
}
