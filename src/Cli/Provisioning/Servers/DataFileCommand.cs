using System.CommandLine;
using System.Text;
using Coordination.Server.Commands;

namespace Coordination.Cli.Servers;

/// <summary>Runs one of the server program's offline commands, with the same arguments and output.</summary>
internal sealed class DataFileCommand : CliCommand
{
    private readonly Argument<string> _path = new("path") { Description = "A data directory, or a single log or snapshot file." };
    private readonly Option<string> _logs = new("--log-dir")
    {
        Description = "The transaction log directory (dataLogDir), if it differs from the data directory.",
        HelpName = "directory",
    };

    private readonly Func<OfflineRequest, int> _run;

    public DataFileCommand(string name, string description, Func<OfflineRequest, int> run, params string[] examples)
        : base(name, description, examples)
    {
        _run = run;
        Add(_path);
        Add(_logs);
    }

    public override string Remarks =>
        "The command changes nothing. It exits with code 4 if the data is damaged. --json writes one object per line.";

    public override bool UsesConnection => false;

    // Let a signal end the process at once. That is safe, because these commands only read, and they cannot be canceled.
    public override bool HandlesSignals => true;

    public override Task<int> RunAsync(Invocation call, CancellationToken cancellationToken) =>
        Read(call, cancellationToken) is not ExitCodes.Success and var code
            ? throw new CliException(code, "The data is damaged or incomplete. The output names the cause. Copy the files before a repair.")
            : Task.FromResult(ExitCodes.Success);

    private int Read(Invocation call, CancellationToken cancellationToken)
    {
        using var lines = new LineWriter(call.Output, cancellationToken);
        try
        {
            return _run(new()
            {
                Path = call.ResolveFile(call.Get(_path)),
                LogDirectory = call.Get(_logs) is { } logs ? call.ResolveFile(logs) : null,
                AsJson = call.Json,
                Output = lines,
                Errors = TextWriter.Null,
            });
        }
        finally
        {
            lines.Flush();
        }
    }

    /// <summary>Passes whole lines to the tool's output in batches.</summary>
    private sealed class LineWriter(Output output, CancellationToken cancellationToken) : TextWriter
    {
        private const int BatchLength = 32 * 1024;

        private readonly List<string> _lines = [];
        private readonly StringBuilder _line = new();
        private int _length;

        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value) => _line.Append(value);

        public override void Write(char[] buffer, int index, int count) => _line.Append(buffer, index, count);

        public override void Write(string? value) => _line.Append(value);

        public override void WriteLine(string? value)
        {
            Write(value);
            WriteLine();
        }

        public override void WriteLine(StringBuilder? value) => WriteLine(value?.ToString());

        public override void WriteLine()
        {
            _lines.Add(_line.ToString());
            _length += _line.Length;
            _line.Clear();
            cancellationToken.ThrowIfCancellationRequested();
            if (_length >= BatchLength)
                Flush();
        }

        public override void Flush()
        {
            string[] batch = [.. _lines];
            _lines.Clear();
            _length = 0;
            output.Lines(batch);
        }
    }
}
