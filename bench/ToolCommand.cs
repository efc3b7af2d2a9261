using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Etcd;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench;

/// <summary>Compares the process run times of <c>coordination get</c> and <c>etcdctl get</c>, each against a local server.</summary>
internal static class ToolCommand
{
    private const double Target = 3;

    public static Command Create()
    {
        var programs = new Argument<string[]>("programs")
        {
            Description = "Builds of the tool. The first one runs the server, and its target is three times the time of etcdctl.",
            Arity = ArgumentArity.OneOrMore,
        };
        (Option<int> runs, Option<bool> markdown) = (CommonOptions.Runs(21), CommonOptions.Markdown());
        var command = new Command("tool", "Compare the time of 'coordination get' with that of 'etcdctl get'.") { programs, runs, markdown };
        command.SetAction(arguments => Run(
            [.. arguments.GetValue(programs)!.Select(Path.GetFullPath)], Math.Max(1, arguments.GetValue(runs)), arguments.GetValue(markdown)));
        return command;
    }

    private static void Run(string[] programs, int runs, bool writesPage)
    {
        string directory = Directory.CreateTempSubdirectory("coordination-bench-tool-").FullName;
        using ServerProcess server = ServerProcess.Start(
            KnownServers.CoordinationName, directory, port => new(programs[0], ["serve", "--port", $"{port}"]) { WorkingDirectory = directory });
        using var etcd = new EtcdCluster(1);
        string[] coordination = ["--server", server.EndPoint.ToString()], etcdArguments = ["--endpoints", etcd.Leader().EndPoint.ToString()];
        Time([programs[0], "create", "/greeting", "hello", .. coordination], "/greeting");
        Time(["etcdctl", "put", "/greeting", "hello", .. etcdArguments], "OK");

        string[][] commands =
        [
            ["etcdctl", "get", "/greeting", .. etcdArguments],
            .. programs.Select(string[] (program) => [program, "get", "/greeting", .. coordination]),
        ];

        // The programs take turns, so that a change in the machine's load affects them all. The first round warms the file cache.
        double[][] rounds = [.. Enumerable.Range(0, runs + 1).Select(_ => commands.Select(static c => Time(c, "hello")).ToArray())];
        double[] medians = [.. commands.Select((_, i) => Trials.MedianOf(rounds.Skip(1).Select(round => round[i])))];
        var table = new Table("Reading one value", "Program", "Median, ms", "Ratio");
        string[] names = [$"`etcdctl` {etcd.Version}", .. programs.Select(static program => new FileInfo(program).Directory!.Name)];
        for (int i = 0; i < commands.Length; i++)
            table.Add(names[i], Table.Number(medians[i]), Table.Ratio(medians[i] / medians[0]));
        table.Show();
        Console.WriteLine($"The target of at most {Table.Ratio(Target)} is {(medians[1] <= Target * medians[0] ? "met" : "NOT MET")}.");
        if (writesPage)
            BenchmarkPage.Replace("tool", $"Medians of {runs} runs.", table);
    }

    private static double Time(string[] command, string expected)
    {
        long started = Stopwatch.GetTimestamp();
        using Process process = Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true, UseShellExecute = false })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 && output.Contains(expected, StringComparison.Ordinal)
            ? Stopwatch.GetElapsedTime(started).TotalMilliseconds
            : throw new InvalidOperationException($"{string.Join(' ', command)} failed with exit code {process.ExitCode}: {output}");
    }
}
