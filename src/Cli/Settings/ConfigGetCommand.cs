using System.CommandLine;
using System.Text;
using Coordination.Cli.Applications;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;
using Microsoft.Extensions.Configuration;

namespace Coordination.Cli.Settings;

internal sealed class ConfigGetCommand : ConfigCommand
{
    private readonly Argument<string?> _key = new("key")
    {
        Description = "A key or a section, such as Prices:Vat or Prices. The default is everything.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _instances = new("--instances")
    {
        Description = "Show whether each running instance uses the stored value of the key. No value is printed.",
        Arity = ArgumentArity.Zero,
    };

    public ConfigGetCommand()
        : base(
            "get",
            "Print the value of a key, or list the keys of a section.",
            "coordination config get Prices:Vat --root /config/orders",
            "coordination config get Prices:Vat --instances",
            "coordination config get --root /config/orders --json")
    {
        Add(_key);
        Add(_instances);
        Validators.Add(result =>
        {
            if (result.GetResult(_instances) is { Implicit: false } && result.GetResult(_key)?.Tokens is not [{ Value.Length: > 0 }])
                result.AddError("--instances needs a key, such as Prices:Vat.");
        });
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string? key = call.Get(_key);
        SettingStore store = await OpenAsync(call, cancellationToken);
        if (call.Get(_instances))
            return await ListInstancesAsync(call, store, key!, cancellationToken);

        ConfigurationSnapshot snapshot = SettingStore.RequireValid(await store.ReadAsync(cancellationToken));
        if (snapshot.Znodes.Count == 0)
        {
            string message = $"There is no configuration at {string.Join(" or ", store.Roots)}. Check --root and --app.";
            throw new CliException(ExitCodes.NotFound, await MissingPath.AddOwnersAsync(call, message, store.Source.Root, cancellationToken));
        }

        OrderedDictionary<string, string?> found = new(
            snapshot.Values.Where(pair => SettingKeys.IsAtOrUnder(pair.Key, key)).OrderBy(static pair => pair.Key, ConfigurationKeyComparer.Instance),
            StringComparer.OrdinalIgnoreCase);
        if (key is not null && found.Count == 0)
        {
            throw new CliException(
                ExitCodes.NotFound,
                $"The key '{key}' is not set under {store.Source.Root}." + (key is ['/', ..] ? " To choose a path, use --root." : ""));
        }

        if (key is not null && found.ContainsKey(key) && found.Count > 1)
        {
            string children = ZnodeOptions.Some([.. found.Keys.Where(other => other.Length > key.Length)]);
            call.Output.Note($"'{key}' also has child keys, which applications may use instead of its value: {children}.");
        }

        // With the marks, an import of this output stores the same lists whole.
        foreach (string list in snapshot.Content.Lists.Where(list => call.Json && SettingKeys.IsAtOrUnder(list, key)).Order(ConfigurationKeyComparer.Instance))
            found[ConfigurationValues.ListMark + list] = null;

        if (!call.Json && key is not null && found.TryGetValue(key, out string? value))
            call.Output.Value(Encoding.UTF8.GetBytes(value ?? ""));
        else
            call.Output.Result(found, found.Select(static pair => SettingKeys.Format(pair.Key, pair.Value)));
        return ExitCodes.Success;
    }

    private static async Task<int> ListInstancesAsync(Invocation call, SettingStore store, string key, CancellationToken cancellationToken)
    {
        IReadOnlyList<ConfigurationInstance> instances = await ConfigurationRollout.GetInstancesAsync(store.Client, store.Source, cancellationToken);
        if (instances.Count == 0)
            throw new CliException(ExitCodes.CheckFailed, RolloutText.NoInstances(store.Writer.Root.Value));

        KeyInstance[] rows = await KeyInstance.ListAsync(store.Writer, instances, key, cancellationToken);
        if (call.Json)
        {
            call.Output.Json(rows.Select(static row => new
            {
                row.Instance.Application,
                row.Instance.Host,
                row.Instance.ProcessId,
                row.State,
                row.Revision,
                Detail = row.Description,
            }));
        }
        else
        {
            call.Output.Table(["APPLICATION", "HOST", "PROCESS", "STATE", "DETAIL"], rows.Select(static IReadOnlyList<string?> (row) =>
                [row.Instance.Application, row.Instance.Host, Invariant($"{row.Instance.ProcessId}"), row.State, row.Description]));
        }

        return ExitCodes.Success;
    }
}
