using System.CommandLine;

namespace Coordination.Cli.Settings;

/// <summary>Compares the configuration with a JSON file.</summary>
internal sealed class ConfigDiffCommand : ConfigCommand
{
    private readonly Argument<string> _file = new("file") { Description = "A file such as appsettings.json, or - for standard input." };

    public ConfigDiffCommand()
        : base("diff", "Compare the stored keys with a JSON file.", "coordination config diff appsettings.json --root /config/orders") =>
        Add(_file);

    public override string Remarks =>
        $"Lines with - show stored values, and lines with + show the file's. The exit code is {ExitCodes.CheckFailed} if they differ.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        SettingFile file = await SettingFile.ReadAsync(call, call.Get(_file), cancellationToken);
        SettingStore store = await OpenAsync(call, cancellationToken);
        SettingLayer layer = await store.ReadLayerAsync(cancellationToken);
        List<KeyChange> changes = KeyChange.Between(SettingStore.RequireValid(layer.Keys).Values, file.Values);
        call.Output.Result(changes, changes.SelectMany(static change => change.ToDiff()));
        return changes.Count == 0 ? ExitCodes.Success : ExitCodes.CheckFailed;
    }
}
