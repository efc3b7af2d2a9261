using System.CommandLine;
using Coordination.Recipes;

namespace Coordination.Cli.Settings;

internal sealed class ConfigSetCommand : ConfigWriteCommand
{
    private const int MaxValueBytes = 8 * 1024 * 1024;

    private readonly Argument<string> _key = new("key") { Description = "The key, such as Prices:Vat or Hosts:0." };
    private readonly Argument<string?> _value = new("value") { Description = "The value.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<bool> _null = new("--null") { Description = "Set the value to null.", Arity = ArgumentArity.Zero };
    private readonly Option<string> _file = new("--file")
    {
        Description = "Read the value from a text file, or from standard input with -. One final line break is removed.",
        HelpName = "file",
    };

    public ConfigSetCommand()
        : base(
            "set",
            "Set the value of a key.",
            "coordination config set Prices:Vat 21 --root /config/orders",
            "coordination config set Prices:Vat 21 --wait 10s --rollback-if-rejected",
            "coordination config set Mail:Password --file password.txt")
    {
        Add(_key);
        Add(_value);
        Add(_file);
        Add(_null);
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        (string key, string? value, string? file) = (call.Get(_key), call.Get(_value), call.Get(_file));
        if (key.Length == 0)
            throw CliException.Usage("The key is empty.");
        if ((value is null ? 0 : 1) + (file is null ? 0 : 1) + (call.Get(_null) ? 1 : 0) != 1)
            throw CliException.Usage("Pass exactly one of a value, --file and --null, as in 'coordination config set Prices:Vat 21'.");

        if (file is not null)
        {
            value = await call.ReadTextAsync(file, MaxValueBytes, cancellationToken) switch
            {
                [.. var line, '\r', '\n'] => line,
                [.. var line, '\n'] => line,
                var text => text,
            };
        }

        SettingStore store = await OpenForChangeAsync(call, isDryRun: false, cancellationToken);
        if (key is ['/', ..])
            call.Output.Warning($"'{key}' is used as a key under {store.Source.Root}. To choose a path, use --root.");
        return await WriteAsync(call, store, message => SetAsync(call, store, key, value, message, cancellationToken), cancellationToken);
    }

    private static async Task<ConfigurationCommit> SetAsync(
        Invocation call, SettingStore store, string key, string? value, string? message, CancellationToken cancellationToken)
    {
        try
        {
            ConfigurationCommit commit = await store.Writer.SetAsync(key, value, message, cancellationToken);
            if (FindLookalike(commit.Plan.Before.Snapshot.Values, key) is { } meant)
                call.Output.Warning($"'{key}' is a new key, and '{meant}' is unchanged. Only ':' separates sections.");
            return commit;
        }
        catch (ArgumentException e)
        {
            throw CliException.Usage(e.Message, e);
        }
        catch (InvalidDataException)
        {
            // If the stored configuration is invalid, throw the tool's own error instead, which explains how to repair it.
            SettingStore.RequireValid((await store.ReadStoredAsync(cancellationToken)).Snapshot);
            throw;
        }
    }

    /// <summary>
    /// Finds an existing key that differs only in its separators. Users may type <c>__</c>, <c>/</c> or <c>.</c> instead of <c>:</c>, but
    /// those are ordinary characters in a key.
    /// </summary>
    private static string? FindLookalike(IReadOnlyDictionary<string, string?> stored, string key)
    {
        static string Normalize(string text) => text.Replace("__", ":", StringComparison.Ordinal).Replace('/', ':').Replace('.', ':');

        string normalized = Normalize(key);
        return stored.ContainsKey(key)
            ? null
            : stored.Keys.FirstOrDefault(other => string.Equals(Normalize(other), normalized, StringComparison.OrdinalIgnoreCase));
    }
}
