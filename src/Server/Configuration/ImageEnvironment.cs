using System.Collections;
using System.Globalization;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// The <c>ZOO_*</c> variables of the official ZooKeeper Docker image. The image turns them into a <c>zoo.cfg</c> and a <c>myid</c> file,
/// each only if that file does not exist.
/// </summary>
internal sealed class ImageEnvironment(IDictionary environment)
{
    private const string Id = "ZOO_MY_ID";
    private const string Servers = "ZOO_SERVERS";
    private const string Extra = "ZOO_CFG_EXTRA";

    /// <summary>Each variable, its <c>zoo.cfg</c> key, and the image's default if that differs from this server's.</summary>
    private static readonly (string Variable, string Key, string? Default)[] Keys =
    [
        ("ZOO_DATA_DIR", "dataDir", null),
        ("ZOO_DATA_LOG_DIR", "dataLogDir", null),
        ("ZOO_TICK_TIME", "tickTime", "2000"),
        ("ZOO_INIT_LIMIT", "initLimit", "5"),
        ("ZOO_SYNC_LIMIT", "syncLimit", "2"),
        ("ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", null),
        ("ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", "0"),
        ("ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", null),
        ("ZOO_STANDALONE_ENABLED", "standaloneEnabled", null),
        ("ZOO_ADMINSERVER_ENABLED", "admin.enableServer", null),
        ("ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", null),
    ];

    /// <summary>The security variables of Bitnami's image. Silently ignoring them would leave the server unprotected.</summary>
    private static readonly string[] Protections = ["ZOO_ENABLE_AUTH", "ZOO_ENABLE_QUORUM_AUTH", "ZOO_TLS_CLIENT_ENABLE", "ZOO_TLS_QUORUM_ENABLE"];

    public bool IsSet => (this[Id] ?? this[Servers] ?? this[Extra] ?? this["ZOO_CONF_DIR"]) is not null
        || Array.Exists(Keys, key => this[key.Variable] is not null);

    /// <summary>The value of a variable, or null if it is unset or empty. The image also treats an empty variable as unset.</summary>
    private string? this[string variable] => (environment[variable] as string)?.Trim() is { Length: > 0 } value ? value : null;

    /// <summary>Returns the <c>zoo.cfg</c> that is mounted where the image expects it, or null.</summary>
    /// <exception cref="PathDeniedException">The folder may hold one. A start without it could leave the server unprotected.</exception>
    public string? FindFile() =>
        IsSet && Path.Combine(this["ZOO_CONF_DIR"] ?? "/conf", "zoo.cfg") is var file && PathAccess.FileExists(file) ? file : null;

    /// <summary>
    /// Reports an error for each of Bitnami's unsupported security variables that is turned on. If there is a <c>zoo.cfg</c>, only warns,
    /// because that file may turn on the same protection.
    /// </summary>
    public void CheckProtections(ConfigurationReport report, bool hasFile)
    {
        foreach (string variable in Protections.Where(variable => this[variable] is { } value && (value == "1" || Setting.IsYes(value))))
        {
            string message = $"environment {variable}: only the official image's variables are supported. Set up this protection in a zoo.cfg";
            if (hasFile)
                report.Warn(message);
            else
                report.Add(message);
        }
    }

    public void Apply(CoordinationServerOptions options, SettingsReader reader, ConfigurationReport report)
    {
        // The Docker image has the volumes /data and /datalog. Outside the image, the usual default directory applies.
        if (Directory.Exists("/data") && !Directory.Exists(Path.Combine(options.DataDirectory, DataFileName.FormatDirectory)))
            options.DataDirectory = "/data";

        foreach ((string variable, string key, string? fallback) in Keys)
        {
            if ((this[variable] ?? fallback) is { } value)
                reader.Apply(key, value, $"environment {variable}");
        }

        foreach (string variable in (ReadOnlySpan<string>)[Servers, Extra])
        {
            foreach (string line in SettingsReader.SplitWords(this[variable]))
                report.Collect(() => ApplyLine(line, $"environment {variable}", options, reader, report));
        }
    }

    /// <summary>Decides the log directory and the server's id, once the data directory is known.</summary>
    /// <exception cref="ServerConfigurationException"><c>ZOO_MY_ID</c> is not a number.</exception>
    public void Complete(CoordinationServerOptions options)
    {
        // Use /datalog only with the image's data directory. Any other data directory may already contain its own transaction logs.
        if (options.DataDirectory == (this["ZOO_DATA_DIR"] ?? "/data") && Directory.Exists("/data") && Directory.Exists("/datalog"))
            options.DataLogDirectory ??= "/datalog";

        EnsembleOptions ensemble = options.Ensemble;
        if (ensemble.Servers.Count == 0 && !ensemble.StandaloneEnabled)
            ensemble.Servers[1] = EnsembleMemberOptions.Parse("localhost:2888:3888" + (options.ListensOnClientPort ? Invariant($";{options.Port}") : ""));
        if (ensemble.Servers.Count > 0)
            ensemble.MyId = IdFor(options.DataDirectory, fallback: 1);
    }

    /// <summary>Returns the server id from <c>ZOO_MY_ID</c>, or null if a <c>myid</c> file exists and takes precedence.</summary>
    /// <exception cref="ServerConfigurationException"><c>ZOO_MY_ID</c> is not a number.</exception>
    public long? IdFor(string dataDirectory, long? fallback = null)
    {
        if (File.Exists(Path.Combine(dataDirectory, MyIdFile.Name)))
            return null;
        if (this[Id] is not { } text)
            return fallback;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long id)
            ? id
            : throw new ServerConfigurationException($"environment {Id}: '{text}' is not allowed; it must be the N of this server's server.N");
    }

    private static void ApplyLine(string line, string where, CoordinationServerOptions options, SettingsReader reader, ConfigurationReport report)
    {
        // The message does not quote the text, because it can be the rest of a password that contains a space.
        if (line.Split('=', 2) is not [var key, var value])
            report.Add($"{where}: each word must have the form key=value, such as server.1=zoo1:2888:3888;2181");
        else if (!SectionReader.TryApplyMember(key, value, where, options.Ensemble) && !reader.Apply(key, value, where, line))
            report.Warn($"{where}: the key '{key}' is unknown and ignored");
    }
}
