using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;

namespace Coordination.Bench.Hosts;

/// <summary>Measures what <c>AddCoordination().AddConfiguration()</c> adds to the start of a web application, compared with a JSON file.</summary>
internal static class HostStartCommand
{
    private const string Project = """
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net10.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
          </PropertyGroup>
          <ItemGroup>
            <Library Include="Coordination.Protocol;Coordination.Client;Coordination.Recipes;Cronos;Polly.Core;System.Reactive" />
            <Reference Include="@(Library->'$(Libraries)/%(Identity).dll')" />
          </ItemGroup>
        </Project>
        """;

    public static Command Create()
    {
        var releases = new Argument<string[]>("releases") { Description = "Versions to compare with, which eng/build-release.sh has built." };
        (Option<int> runs, Option<bool> markdown) = (CommonOptions.Runs(11), CommonOptions.Markdown());
        var command = new Command("host-start", "Measure what live configuration adds to an application's start.") { releases, runs, markdown };
        command.Validators.Add(result =>
        {
            if (result.GetResult(markdown) is { Implicit: false } && result.GetResult(releases) is { Tokens.Count: > 0 })
                result.AddError("--markdown cannot be combined with releases, because the manual shows only the current build.");
        });
        command.SetAction(async (arguments, _) =>
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("coordination-bench-host-");
            try
            {
                int count = Math.Max(1, arguments.GetValue(runs));
                Table table = await RunAsync(directory.FullName, arguments.GetValue(releases) ?? [], count);
                table.Show();
                if (arguments.GetValue(markdown))
                    BenchmarkPage.Replace("host-start", $"Medians of {count} runs.", table);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        });
        return command;
    }

    private static async Task<Table> RunAsync(string directory, string[] releases, int runs)
    {
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        await using (var client = CoordinationClient.Create(server.EndPoint.ToString()))
            await client.CreateOrSetAsync("/config/Prices/Vat", "21");
        string file = Path.Combine(directory, "prices.json");
        await File.WriteAllTextAsync(file, """{ "Prices": { "Vat": 21 } }""");

        string live = $"ConnectionStrings:Coordination={server.EndPoint}";
        string current = Publish(directory, AppContext.BaseDirectory);
        (string Name, string Folder, string Setting)[] cases =
        [
            ("JSON file", current, $"File={file}"),
            ("Coordination", current, live),
            ("Coordination, ReadyToRun", Publish(directory, AppContext.BaseDirectory, "--use-current-runtime", "-p:PublishReadyToRun=true"), live),
            .. from release in releases
               let libraries = Path.Combine(KnownServers.RepositoryRoot(), "artifacts", "release", release, "Recipes")
               select ($"Coordination {release}", Publish(directory, libraries), live),
        ];

        // The cases take turns, so that a change in the machine's load affects them all. The first round warms the file cache.
        Start[][] rounds = [.. Enumerable.Range(0, runs + 1).Select(_ => cases.Select(static c => Measure(c.Folder, c.Setting)).ToArray())];
        var table = new Table("Starting a host", "Source", "CPU, ms", "Added CPU, ms", "Until started, ms", "Methods compiled");
        for (int i = 0; i < cases.Length; i++)
        {
            string added = i == 0 ? "" : Median(round => round[i].Cpu - round[0].Cpu);
            table.Add(cases[i].Name, Median(round => round[i].Cpu), added, Median(round => round[i].Wall), Median(round => round[i].Methods));
        }

        return table;

        string Median(Func<Start[], double> metric) => Table.Rounded(Trials.MedianOf(rounds.Skip(1).Select(metric)));
    }

    private static string Publish(string directory, string libraries, params string[] options)
    {
        string source = Directory.CreateDirectory(Path.Combine(directory, Guid.NewGuid().ToString("N"))).FullName;
        string output = Path.Combine(source, "published");
        File.WriteAllText(Path.Combine(source, "MeasuredHost.csproj"), Project);
        File.Copy(Path.Combine(KnownServers.RepositoryRoot(), "bench", "Hosts", "MeasuredHost.cs"), Path.Combine(source, "Program.cs"));
        using var build = Process.Start("dotnet", ["publish", source, "-o", output, "-v:quiet", $"-p:Libraries={libraries}", .. options]);
        build.WaitForExit();
        return build.ExitCode == 0 ? output : throw new InvalidOperationException($"Cannot build the application against {libraries}.");
    }

    private static Start Measure(string folder, string setting)
    {
        ProcessStartInfo start = new("dotnet", ["MeasuredHost.dll", "urls=http://127.0.0.1:0", setting])
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            UseShellExecute = false,

            // Data Protection stores its keys in the home directory.
            Environment = { ["HOME"] = folder },
        };
        long launched = Stopwatch.GetTimestamp();
        using Process process = Process.Start(start)!;
        double? wall = null;
        Start? result = null;
        while (process.StandardOutput.ReadLine() is { } line)
        {
            if (line == "started 21")
                wall = Stopwatch.GetElapsedTime(launched).TotalMilliseconds;
            else if (wall is not null && line.Split(' ') is ["used", var cpu, var methods])
                result = new(wall.Value, int.Parse(cpu, CultureInfo.InvariantCulture), int.Parse(methods, CultureInfo.InvariantCulture));
        }

        process.WaitForExit();
        return process.ExitCode == 0 && result is not null
            ? result
            : throw new InvalidOperationException($"The application failed or lacked its value. Its exit code is {process.ExitCode}.");
    }

    private sealed record Start(double Wall, int Cpu, int Methods);
}
