using System.CommandLine;

namespace Coordination.Server.Commands;

internal sealed record OfflineRequest
{
    /// <summary>A data directory (with or without <c>version-2</c>), or one log or snapshot file.</summary>
    public required string Path { get; init; }

    public string? LogDirectory { get; init; }

    public bool AsJson { get; init; }

    public required TextWriter Output { get; init; }

    public required TextWriter Errors { get; init; }
}

/// <summary>A command that reads a data directory while no server uses it.</summary>
/// <param name="Run">Runs the command and returns an <see cref="ExitCode"/>.</param>
internal sealed record OfflineCommand(string Name, string Description, Func<OfflineRequest, int> Run);

internal static class OfflineCommands
{
    /// <summary>The command names. They are separate from <see cref="Table"/> so that a normal start does not build the table.</summary>
    public static string[] Names { get; } = ["verify", "dump"];

    public static IReadOnlyList<OfflineCommand> Table { get; } =
    [
        new(Names[0],
            "Check logs and snapshots, and rebuild the tree as the server does at startup. Changes nothing. Exits with code 4 if "
            + "anything is damaged.", VerifyCommand.Run),
        new(Names[1],
            "Print a log, a snapshot, or the data that the server would load from a directory: one line per transaction, session, ACL "
            + "or znode.", DumpCommand.Run),
    ];

    public static IEnumerable<Command> All() => Table.Select(Describe);

    private static Command Describe(OfflineCommand offline)
    {
        Argument<string> path = new("path") { Description = "A data directory, or a single log or snapshot file." };
        Option<string?> logs = new("--log-dir")
        {
            Description = "The transaction log directory (dataLogDir), if it differs from the data directory.",
        };
        Option<bool> json = new("--json") { Description = "Write one JSON object per line." };
        Command command = new(offline.Name, offline.Description) { path, logs, json };
        command.SetAction(parsed =>
        {
            OfflineRequest request = new()
            {
                Path = parsed.GetValue(path)!,
                LogDirectory = parsed.GetValue(logs),
                AsJson = parsed.GetValue(json),
                Output = parsed.InvocationConfiguration.Output,
                Errors = parsed.InvocationConfiguration.Error,
            };
            try
            {
                return offline.Run(request);
            }
            catch (Exception e)
            {
                int code = ExitCode.Of(e);
                request.Errors.WriteLine(code == ExitCode.Unexpected ? e.ToString() : e.Message);
                return code;
            }
        });
        return command;
    }
}
