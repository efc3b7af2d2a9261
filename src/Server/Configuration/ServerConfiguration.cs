using System.Collections;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>The configuration of the server executable.</summary>
/// <param name="Options">The validated options.</param>
/// <param name="Warnings">Warnings for the operator, one line each.</param>
internal sealed record ServerConfiguration(CoordinationServerOptions Options, IReadOnlyList<string> Warnings)
{
    /// <summary>Reads all sources. The command line overrides the environment, and the environment overrides the file.</summary>
    /// <param name="file">A <c>zoo.cfg</c>, or null if the command line names none.</param>
    /// <param name="arguments">Arguments of the form <c>-Dname=value</c>.</param>
    /// <param name="configure">Applies the settings of an application that hosts the server. They override all sources.</param>
    /// <exception cref="ServerConfigurationException">The configuration is invalid. The message has one line for each problem.</exception>
    public static ServerConfiguration Read(
        string? file, IEnumerable<string> arguments, IDictionary environment, Action<CoordinationServerOptions>? configure = null)
    {
        ImageEnvironment image = new(environment);
        file ??= image.FindFile();
        if (PastedContent.IsContentInsteadOfPath(file))
            throw new ServerConfigurationException($"The argument for the configuration file {PastedContent.Refusal}");

        bool usesImage = file is null && image.IsSet;
        CoordinationServerOptions options = file is null && !usesImage ? new() : CoordinationServerOptions.ForConfigurationFile();
        List<string> warnings = [];
        ConfigurationReport report = new(file is null ? "" : $"{file}: ", warnings);
        SettingsReader reader = new(options, report);
        List<PropertyEntry> members = file is null ? [] : ApplyFile(file, options, reader, report);
        image.CheckProtections(report, hasFile: file is not null);
        if (usesImage)
            image.Apply(options, reader, report);
        reader.ApplyEnvironment(environment);
        foreach (string argument in arguments)
            reader.ApplyDefinition(argument, SettingsReader.CommandLine);
        configure?.Invoke(options);
        reader.ReportRefused();

        if (usesImage)
            report.Collect(() => image.Complete(options));
        if (file is null)
        {
            // A server with neither a zoo.cfg nor the Docker image's ZOO_* variables is standalone and never shares sessions with Apache,
            // so it can derive session passwords from a generated secret. A server that is configured by ZOO_* variables uses a generated
            // secret only if the secret file already exists, because the passwords of existing sessions depend on it.
            if (options.Security.EnsembleSecretFile is null && (!usesImage || HasOwnSecret(options)))
                options.Security.UseGeneratedSecret(options.DataDirectory);
        }
        else if (options.DataDirectory.Length == 0)
        {
            report.Add($"{file}: dataDir is missing. Set it to the directory where the server stores its data. Keys are case-sensitive");
        }
        else
        {
            report.Collect(() => new EnsembleReader(file, options, report).Read(members, image));
        }

        // The member list can turn TLS on, which decides whether some settings are refused.
        reader.Complete();
        options.CheckConsistency(report);
        report.ThrowIfRefused();
        return new ServerConfiguration(options, warnings);
    }

    /// <summary>Reads a <c>zoo.cfg</c> or a member list.</summary>
    /// <param name="failure">The start of the message if the file cannot be read.</param>
    /// <exception cref="ServerConfigurationException">The file cannot be read, is too large, or has a setting that is not UTF-8.</exception>
    public static string ReadText(string path, string failure)
    {
        string text = ReadUncheckedText(path, failure);
        UnreadableSettings.Refuse(text, path);
        return text;
    }

    /// <summary>Reads and decodes a file that an operator edits. Bytes that are not UTF-8 become U+FFFD.</summary>
    /// <param name="failure">The start of the message if the file cannot be read.</param>
    /// <exception cref="ServerConfigurationException">The file cannot be read or is too large.</exception>
    public static string ReadUncheckedText(string path, string failure)
    {
        try
        {
            // The length of a pipe, such as /dev/stdin, is unknown until it has been read.
            using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            byte[] bytes = GC.AllocateUninitializedArray<byte>((int)Math.Min(file.CanSeek ? file.Length : long.MaxValue, SmallFile.MaxLength) + 1);
            int length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return length < bytes.Length
                ? EditedText.Decode(bytes.AsSpan(0, length))
                : throw new IOException($"It is larger than the limit of {SmallFile.MaxLength} bytes, or it is not a regular file.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ServerConfigurationException($"{failure}: {e.Message}");
        }
    }

    /// <returns>The lines of the member list.</returns>
    private static List<PropertyEntry> ApplyFile(string file, CoordinationServerOptions options, SettingsReader reader, ConfigurationReport report)
    {
        string text = ReadText(file, $"Cannot read the configuration file '{file}'");
        string[] lines = text.Split('\n');
        options.Admin.ConfigurationText = text;

        // A zoo.cfg must set dataDir. With the default ./data, a misspelled key would silently start the server with an empty tree.
        options.DataDirectory = "";
        List<PropertyEntry> members = [];

        // Each line of a pasted private key is parsed as a key of its own.
        bool hasPem = text.Contains("PRIVATE KEY-----", StringComparison.Ordinal);

        // As in Java, only the last line for each key counts, so an invalid value on an earlier line is not an error.
        foreach (PropertyEntry entry in EditedText.ParseProperties(text).AsEnumerable().Reverse().DistinctBy(static entry => entry.Key).Reverse())
        {
            string where = Invariant($"{file}:{entry.Line}");
            if (entry.Key != "version" && QuorumConfiguration.IsKey(entry.Key))
                members.Add(entry);
            else if (!reader.Apply(entry.Key, entry.Value, where, lines[entry.Line - 1]))
                report.Warn($"{where}: the key {(hasPem ? "on this line" : $"'{entry.Key}'")} is unknown and ignored{Suggestion(entry.Key)}");
        }

        return members;
    }

    private static string Suggestion(string key) =>
        ServerSettings.Find(ServerSettings.SpellingOf(key)) is { } meant ? $". Did you mean '{meant.Key}'?" : "";

    private static bool HasOwnSecret(CoordinationServerOptions options) =>
        options.Ensemble.Servers.Count <= 1 && File.Exists(Path.Combine(options.DataDirectory, "ensemble.secret"));
}
