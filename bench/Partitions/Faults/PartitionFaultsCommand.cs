using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Partitions.Faults;

/// <summary><c>partition-faults</c>: how much healthy work one bad instance stops. All rows and SDKs run at the same time.</summary>
internal static class PartitionFaultsCommand
{
    private static readonly TimeSpan FsyncTime = TimeSpan.FromMilliseconds(5);

    public static Command Create()
    {
        Option<string?> beside = SdkBuild.BesideOption();
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        Option<bool> quick = CommonOptions.Quick(markdown);
        var command = new Command("partition-faults", "Measure partitioned work beside an instance that crashes or throws.")
        {
            beside, jit, quick, markdown,
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            string[] sdks = arguments.GetValue(beside) is { } release ? [FaultApplication.CurrentSdk, release] : [FaultApplication.CurrentSdk];
            (int leadIn, int measured) = arguments.GetValue(quick) ? (5, 15) : (90, 130);
            Table table = await MeasureAsync(sdks, TimeSpan.FromSeconds(leadIn), TimeSpan.FromSeconds(measured));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("partition-faults", $"One run, with {FsyncTime.TotalMilliseconds} ms added to each fsync.", table);
        });
        return command;
    }

    private static async Task<Table> MeasureAsync(string[] sdks, TimeSpan leadIn, TimeSpan measured)
    {
        using FsyncDelay? disk = FsyncDelay.For(FsyncTime);
        using InitEnsemble ensemble = InitEnsemble.Coordination(disk);
        ensemble.AwaitLeader();
        string[] settings =
        [
            $"--ConnectionStrings:Coordination={ensemble.ConnectionString}", "--Coordination:Tls:Enabled=true",
            $"--Coordination:Tls:AuthoritiesFile={ensemble.AuthoritiesFile}", $"--Coordination:Tls:CertificateFile={ensemble.CertificateFile}",
        ];
        FaultRun[] runs = [.. sdks.Select(sdk => new FaultRun(sdk, settings, leadIn, measured))];
        string[] warnings = [];
        await Task.WhenAll(runs.Select(run => run.RunAsync(async () =>
        {
            if (run == runs[0])
                warnings = await AskDoctorAsync(ensemble);
        })));
        return Tabulate(runs, warnings);
    }

    private static Table Tabulate(FaultRun[] runs, string[] warnings)
    {
        var table = new Table(
            "Partitions beside a bad instance",
            ["The fourth instance", "Tenants", "Result", .. runs.Select(static run => run.Sdk), Table.TargetColumn, Table.MetColumn]);
        foreach (FaultGroup group in FaultGroup.Faulty)
        {
            string fault = group.Fault switch
            {
                Fault.CrashesSoon => "Crashes 3 s after each start",
                Fault.CrashesOnWork => "Crashes whenever it gets work",
                _ => "Throws in all its workers",
            };
            string tenants = $"{group.Tenants:N0}";
            if (group.Fault == Fault.Throws)
            {
                Add(fault, tenants, "Time until all run elsewhere", run => run.History.TimeUntilAllRanElsewhere(group),
                    static time => time is null ? "Never" : $"{Table.Rounded(time.Value.TotalSeconds)} s", "30 s", static time => time?.TotalSeconds <= 30);
            }
            else
            {
                double target = group.Fault == Fault.CrashesSoon ? 0.99 : 0.8;
                Add(fault, tenants, "Time that tenants ran", run => run.ShareThatRan(group),
                    static share => share.ToString("0.0%", CultureInfo.InvariantCulture), Table.Percent(target), share => share >= target);
                Console.WriteLine($"{group.Name}: {string.Join(", ", runs.Select(run => $"{run.CrashesOf(group)} crashes on {run.Sdk}"))}.");
            }

            if (group.Tenants == 40)
            {
                Add(fault, tenants, "`doctor` warns", run => Array.Exists(warnings, text => text.Contains(group.PathOn(run.Sdk), StringComparison.Ordinal)),
                    static warns => warns ? "Yes" : "No", "Yes", static warns => warns);
            }
        }

        foreach (IGrouping<bool, FaultGroup> singles in FaultGroup.Singles.GroupBy(static group => group.HasFixedList))
        {
            // Hashing meets this target in 99 of 100 runs.
            int count = singles.Count();
            Add("Starts last, and is healthy", $"{count} × 1", $"Spread with `{(singles.Key ? "CreatePartitioner" : "AddPartitionedService")}`",
                run => run.SpreadOf(singles), static shares => string.Join('/', shares), $"1 to {count / 2} each",
                shares => shares.Sum() == count && shares.Min() > 0 && shares.Max() <= count / 2);
        }

        return table;

        void Add<T>(string fault, string tenants, string result, Func<FaultRun, T> measure, Func<T, string> format, string target, Func<T, bool> isMet) =>
            table.Add([fault, tenants, result, .. runs.Select(measure).Select(format), target, isMet(measure(runs[0])) ? "yes" : "NO"]);
    }

    /// <summary>Prints the verdict of <c>doctor --strict</c>, and returns the findings that make it fail.</summary>
    private static async Task<string[]> AskDoctorAsync(InitEnsemble ensemble)
    {
        string[] arguments = [KnownServers.Built("Cli"), "doctor", "--strict", "--json", "--context", Path.Combine(ensemble.Folder, "context.json")];
        using Process tool = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true, UseShellExecute = false })!;
        string output = await tool.StandardOutput.ReadToEndAsync();
        await tool.WaitForExitAsync();
        JsonElement[] findings = [.. JsonElement.Parse(output).GetProperty("findings").EnumerateArray()
            .Where(static finding => finding.GetProperty("severity").GetString()!.ToUpperInvariant() is "WARNING" or "ERROR")];
        Console.WriteLine($"doctor --strict exited with {tool.ExitCode}.");
        foreach (JsonElement finding in findings)
            Console.WriteLine($"  {finding.GetProperty("message")}");
        return [.. findings.Select(static finding => finding.GetRawText())];
    }
}
