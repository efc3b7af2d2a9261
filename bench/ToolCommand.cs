using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Etcd;
using Coordination.Bench.Hosts;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench;

/// <summary>Times whole processes of the tool beside an empty .NET program and <c>etcdctl get</c>, each against a local server.</summary>
internal static class ToolCommand
{
    public static Command Create()
    {
        var programs = new Argument<string[]>("programs")
        {
            Description = "Builds of the tool, each in a folder with the build's name. For the latest release, run 'eng/build-release.sh Packages'.",
            Arity = ArgumentArity.OneOrMore,
        };
        (Option<int> runs, Option<bool> markdown) = (CommonOptions.Runs(21), CommonOptions.Markdown());
        var command = new Command("tool", "Time the tool's commands beside an empty program and 'etcdctl get'.") { programs, runs, markdown };
        command.SetAction(arguments =>
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("coordination-bench-tool-");
            try
            {
                int count = Math.Max(1, arguments.GetValue(runs));
                Table table = Run(directory.FullName, [.. arguments.GetValue(programs)!.Select(Path.GetFullPath)], count);
                table.Show();
                if (arguments.GetValue(markdown))
                    BenchmarkPage.Replace("tool", $"Medians of {count} runs, in milliseconds.", table);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        });
        return command;
    }

    private static Table Run(string directory, string[] programs, int runs)
    {
        Environment.SetEnvironmentVariable("COORDINATION_CONFIG_DIR", Path.Combine(directory, "settings"));
        string empty = MeasuredProgram.Publish(directory, "Microsoft.NET.Sdk", "", """Console.WriteLine("hello");""");
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        using var ensemble = InitEnsemble.Coordination(usesTls: true);
        using var etcd = new EtcdCluster(1);
        ensemble.AwaitLeader();
        string[] plain = ["--server", server.EndPoint.ToString()], tls = ["--context", Path.Combine(ensemble.Folder, "context.json")];
        string[] endpoints = ["--endpoints", etcd.Leader().EndPoint.ToString()];
        Time([programs[0], "create", "/greeting", "hello", .. plain], "/greeting");
        Time([programs[0], "create", "/greeting", "hello", .. tls], "/greeting");
        Time(["etcdctl", "put", "/greeting", "hello", .. endpoints], "OK");

        int value = 0;
        (string Name, Func<double[]> Measure)[] rows =
        [
            ("Empty .NET program", () => [Time([empty], "hello")]),
            ($"`etcdctl` {etcd.Version}", () => [Time(["etcdctl", "get", "/greeting", .. endpoints], "hello")]),
            .. programs.Select((string, Func<double[]>) (program) => (NameOf(program), () =>
            [
                Time([program, "get", "/greeting", .. plain], "hello"),
                Time([program, "get", "/greeting", .. tls], "hello"),
                Time([program, "config", "set", "Prices:Vat", $"{++value}", .. plain], "Prices:Vat"),
                Time([program, "doctor", .. tls], "Checked 3 servers"),
            ])),
        ];

        // The programs take turns, so that a change in the machine's load affects them all. The first round warms the file cache.
        double[][][] rounds = [.. Enumerable.Range(0, runs + 1).Select(_ => rows.Select(static row => row.Measure()).ToArray())];
        var table = new Table("The tool, in ms", "Program", "`get`", "To the empty program", "To `etcdctl`", "`get` with TLS", "`config set`", "`doctor`");
        for (int i = 0; i < rows.Length; i++)
        {
            string[] others = [.. Enumerable.Range(1, 3).Select(column => column < rounds[0][i].Length ? Table.Number(Median(i, column)) : "")];
            double get = Median(i, 0);
            table.Add([rows[i].Name, Table.Number(get), Table.Ratio(get / Median(0, 0)), Table.Ratio(get / Median(1, 0)), .. others]);
        }

        return table;

        double Median(int row, int column) => Trials.MedianOf(rounds.Skip(1).Select(round => round[row][column]));
    }

    // The tool prints a version such as "3.9.4-coordination-0.12.0, built on ...".
    private static string NameOf(string program) =>
        $"{Execute([program, "--version"], "").Split(',')[0].Split('-')[^1]}, {new FileInfo(program).Directory!.Name}";

    private static double Time(string[] command, string expected)
    {
        long started = Stopwatch.GetTimestamp();
        Execute(command, expected);
        return Stopwatch.GetElapsedTime(started).TotalMilliseconds;
    }

    private static string Execute(string[] command, string expected)
    {
        ProcessStartInfo start = new(command[0], command[1..]) { RedirectStandardOutput = true, RedirectStandardError = true, UseShellExecute = false };
        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd() + process.StandardError.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 && output.Contains(expected, StringComparison.Ordinal)
            ? output
            : throw new InvalidOperationException($"{string.Join(' ', command)} failed with exit code {process.ExitCode}: {output}");
    }
}
