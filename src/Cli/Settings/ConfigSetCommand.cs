using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.Configuration;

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

    private readonly Option<bool> _section = new("--section")
    {
        Description = "Store a JSON list or object as the section, and remove the section's other keys.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _replaceShape = ReplaceShapeOption();
    private readonly MixedShapeOption _mixedShape;

    public ConfigSetCommand()
        : base(
            "set",
            "Set the value of a key, or replace a section.",
            "coordination config set Prices:Vat 21 --root /config/orders",
            "coordination config set Prices:Vat 21 --wait 10s --rollback-if-rejected",
            """coordination config set Sales:Countries '["DE","FR"]' --section""",
            "coordination config set Mail:Password --file password.txt")
    {
        Add(_key);
        Add(_value);
        Add(_file);
        Add(_null);
        Add(_section);
        Add(_replaceShape);
        Add(_mixedShape = new(_replaceShape));
        AddYesOption();
    }

    protected override bool RequiresEffect => true;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        (string key, string? value, string? file) = (call.Get(_key), call.Get(_value), call.Get(_file));
        if (key.Length == 0)
            throw CliException.Usage("The key is empty.");
        if ((value is null ? 0 : 1) + (file is null ? 0 : 1) + (call.Get(_null) ? 1 : 0) != 1)
            throw CliException.Usage("Pass exactly one of a value, --file and --null, as in 'coordination config set Prices:Vat 21'.");
        if (call.Get(_section) && call.Get(_null))
            throw CliException.Usage("--section cannot be combined with --null. To remove a section, use 'config rm'.");

        InputFile.RequireReadableArgument(key + value);
        if (file is not null)
        {
            (byte[] bytes, string name) = (await call.ReadFileAsync(file, MaxValueBytes, cancellationToken), InputFile.NameOf(file));
            value = (call.Get(_section) ? InputFile.DecodeUnchecked(bytes) : InputFile.Decode(bytes, name)) switch
            {
                "" or "\n" or "\r\n" when !call.Get(_section) => throw CliException.Usage($"{name} is empty. To store an empty value, pass \"\" as the value."),
                [.. var line, '\r', '\n'] => line,
                [.. var line, '\n'] => line,
                var text => text,
            };
        }

        SettingSection? section = call.Get(_section) ? SettingSection.Parse(key, value!, file) : null;
        SettingStore store = await OpenForChangeAsync(call, isDryRun: false, cancellationToken);
        if (key is ['/', ..])
            call.Output.Warning($"'{key}' is used as a key under {store.Source.Root}. To choose a path, use --root.");
        if (section is null && !call.Get(_replaceShape) && !call.Get(_mixedShape))
            return await WriteAsync(call, store, message => SetAsync(call, store, key, value, message, cancellationToken), cancellationToken);

        ConfigurationPlan plan = section is null
            ? PlanValue(call, await store.ReadStoredAsync(cancellationToken), key, value)
            : await PlanAsync(call, store, section, cancellationToken);
        if (call.Get(_replaceShape))
            plan = await ReplaceShapeAsync(call, plan, cancellationToken);
        return await CommitAsync(call, store, call.Get(_mixedShape) ? plan.AllowMixedShape() : plan, cancellationToken);
    }

    private static ConfigurationPlan PlanValue(Invocation call, StoredConfiguration stored, string key, string? value)
    {
        SettingStore.RequireValid(stored.Snapshot);
        WarnOfSlips(call, stored, key, value);
        try
        {
            return stored.PlanSet(key, value);
        }
        catch (ArgumentException e)
        {
            throw CliException.Usage(e.Message, e);
        }
    }

    private async Task<ConfigurationPlan> PlanAsync(Invocation call, SettingStore store, SettingSection section, CancellationToken cancellationToken)
    {
        StoredConfiguration stored = await store.ReadStoredAsync(cancellationToken);
        SettingStore.RequireValid(stored.Snapshot);
        ConfigurationValues content = section.Document.ContentFor(stored);
        ConfigurationPlan plan = stored.PlanSetSection(section.Key, content.Keys, content.Lists);
        WarnOfLookalike(call, stored, content.Keys.Keys.Min(ConfigurationKeyComparer.Instance)!);
        try
        {
            // Warn before the confirmation, unless the plan is not final yet.
            bool mayMix = call.Get(_replaceShape) || call.Get(_mixedShape);
            IReadOnlyList<string> warnings = await store.Writer.CheckAsync(mayMix ? plan.AllowMixedShape() : plan, cancellationToken);
            if (!call.Get(_replaceShape))
                store.Warn(warnings);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.InvalidAcl)
        {
            // Scripts rely on this exit code for --section.
            throw new CliException(ExitCodes.Conflict, e.Message);
        }

        // The user may expect a merge, or may have named the parent of the intended section.
        if (section.KeysLostIn(plan) is [_, ..] lost)
            await call.ConfirmAsync($"Remove {Formats.Count(lost.Length, "key")} that the JSON does not have ({ZnodeOptions.Some(lost)})?", cancellationToken);
        return plan;
    }

    private static async Task<ConfigurationCommit> SetAsync(
        Invocation call, SettingStore store, string key, string? value, string? message, CancellationToken cancellationToken)
    {
        try
        {
            ConfigurationCommit commit = await store.Writer.SetAsync(key, value, message, cancellationToken);
            WarnOfSlips(call, commit.Plan.Before, key, value);
            return commit;
        }
        catch (ArgumentException e)
        {
            throw CliException.Usage(e.Message, e);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.BadArguments)
        {
            // A JSON list in place of a stored one needs --section, and not the options that the refusal names.
            WarnOfSlips(call, await store.ReadStoredAsync(cancellationToken), key, value);
            throw;
        }
        catch (InvalidDataException)
        {
            // If the stored configuration is invalid, throw the tool's own error instead, which explains how to repair it.
            SettingStore.RequireValid((await store.ReadStoredAsync(cancellationToken)).Snapshot);
            throw;
        }
    }

    private static void WarnOfSlips(Invocation call, StoredConfiguration stored, string key, string? value)
    {
        WarnOfLookalike(call, stored, key);
        if (SettingSection.IsLikelyMeant(key, value, stored.Snapshot.Values.Keys))
            call.Output.Note($"'{key}' counts as a single value. To store a JSON list or object as a section, pass --section.");
    }

    /// <summary>Users may type <c>__</c>, <c>/</c> or <c>.</c> instead of <c>:</c>, but those are ordinary characters in a key.</summary>
    private static void WarnOfLookalike(Invocation call, StoredConfiguration stored, string key)
    {
        static string Normalize(string text) => text.Replace("__", ":", StringComparison.Ordinal).Replace('/', ':').Replace('.', ':');

        string normalized = Normalize(key);
        if (!stored.Snapshot.Values.ContainsKey(key)
            && stored.Snapshot.Values.Keys.FirstOrDefault(other => Normalize(other).Equals(normalized, StringComparison.OrdinalIgnoreCase)) is { } meant)
            call.Output.Warning($"'{key}' is a new key, and '{meant}' is unchanged. Only ':' separates sections.");
    }
}
