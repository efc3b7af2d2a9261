using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.IO.Compression;
using System.Xml.Linq;
using Coordination.Bench.Locks;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;

namespace Coordination.Bench.Hosts;

/// <summary>Measures a web application from its launch until its first locked answer, beside a bare host and a host with Redis locks.</summary>
internal static class HostStartCommand
{
    private const string Answer = "paid";

    public static Command Create()
    {
        var feeds = new Argument<string[]>("feeds")
        {
            Description = "Folders that 'dotnet pack' has filled. For the latest release, run 'eng/build-release.sh Packages'.",
            Arity = ArgumentArity.OneOrMore,
        };
        (Option<int> runs, Option<bool> markdown) = (CommonOptions.Runs(11), CommonOptions.Markdown());
        var command = new Command("host-start", "Measure a web application's start, until its first locked answer.") { feeds, runs, markdown };
        command.SetAction(async (arguments, _) =>
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("coordination-bench-host-");
            try
            {
                int count = Math.Max(1, arguments.GetValue(runs));
                Table table = await RunAsync(directory.FullName, [.. arguments.GetValue(feeds)!.Select(Path.GetFullPath)], count);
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

    private static async Task<Table> RunAsync(string directory, string[] feeds, int runs)
    {
        using ServerProcess redis = PeerServers.Redis(isDurable: true);
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        using var secured = InitEnsemble.Coordination(fsyncDelay: null, size: 1);
        await using (var client = CoordinationClient.Create(server.EndPoint.ToString()))
            await client.CreateOrSetAsync("/config/Answer", Answer);
        await using (CoordinationClient client = secured.Connect(secured.AwaitLeader()))
            await client.CreateOrSetAsync("/config/Answer", Answer);

        string[] plain = [$"ConnectionStrings:Coordination={server.EndPoint}"];
        string[] tls =
        [
            $"ConnectionStrings:Coordination={secured.ConnectionString}", "Coordination:Tls:Enabled=true",
            $"Coordination:Tls:AuthoritiesFile={secured.AuthoritiesFile}", $"Coordination:Tls:CertificateFile={secured.CertificateFile}",
        ];
        string peer = Reference("DistributedLock.Redis") + Reference("StackExchange.Redis");
        (string Sdk, string Lock, string Full)[] builds = [.. feeds.Select(feed => PublishFrom(directory, feed))];
        (string Name, string Sdk, string Program, string[] Settings)[] cases =
        [
            ("Bare host", "", Publish(directory, "BARE", ""), []),
            ("Lock on Redis", "", Publish(directory, "REDIS", peer), [$"Redis={redis.EndPoint}"]),
            .. builds.Select(build => ("Lock", build.Sdk, build.Lock, plain)),
            .. builds.Select(build => ("Five features", build.Sdk, build.Full, plain)),
            .. builds.Select(build => ("Five features, TLS", build.Sdk, build.Full, tls)),
        ];

        // The cases take turns, so that a change in the machine's load affects them all. The first round warms the file cache.
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Start[][] rounds = [.. Enumerable.Range(0, runs + 1).Select(_ => cases.Select(c => Measure(http, c.Program, c.Settings)).ToArray())];
        var table = new Table("Starting a host", "Application", "SDK", "First answer, ms", "Added, ms", "CPU, ms", "Methods compiled", "Size, MB");
        for (int i = 0; i < cases.Length; i++)
        {
            long size = new FileInfo(cases[i].Program).Directory!.EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);
            table.Add(
                cases[i].Name, cases[i].Sdk, Median(round => round[i].Wall), i == 0 ? "" : Median(round => round[i].Wall - round[0].Wall),
                Median(round => round[i].Cpu), Median(round => round[i].Methods), Table.Rounded(size / 1e6));
        }

        return table;

        string Median(Func<Start[], double> metric) => Table.Number(Trials.MedianOf(rounds.Skip(1).Select(metric)));
    }

    private static (string Sdk, string Lock, string Full) PublishFrom(string directory, string feed)
    {
        string file = Directory.GetFiles(feed, "Coordination.Client.*.nupkg").Single();
        string version = Path.GetFileNameWithoutExtension(file)["Coordination.Client.".Length..];
        using ZipArchive package = ZipFile.OpenRead(file);
        bool isPrecompiled = package.Entries.Any(static entry => entry.FullName.StartsWith("runtimes/", StringComparison.Ordinal));

        // A private package folder avoids a stale package of the same version.
        string project = $"""
            <PropertyGroup>
              <RestoreAdditionalProjectSources>{feed}</RestoreAdditionalProjectSources>
              <RestorePackagesPath>{Path.Combine(directory, Guid.NewGuid().ToString("N"))}</RestorePackagesPath>
            </PropertyGroup>
            {Reference("Coordination.AspNetCore", version)}
            """;
        return (
            isPrecompiled ? $"{version}, precompiled" : version,
            Publish(directory, "LOCK", project),
            Publish(directory, "FULL", project + Reference("Coordination.ServiceDiscovery", version)));
    }

    private static string Reference(string package, string? version = null)
    {
        version ??= XDocument.Load(Path.Combine(KnownServers.RepositoryRoot(), "Directory.Packages.props")).Descendants("PackageVersion")
            .Single(item => (string?)item.Attribute("Include") == package).Attribute("Version")!.Value;
        return $"""<ItemGroup><PackageReference Include="{package}" Version="{version}" /></ItemGroup>""";
    }

    private static string Publish(string directory, string symbol, string project) => MeasuredProgram.Publish(
        directory,
        "Microsoft.NET.Sdk.Web",
        $"<PropertyGroup><DefineConstants>{symbol}</DefineConstants></PropertyGroup>{project}",
        File.ReadAllText(Path.Combine(KnownServers.RepositoryRoot(), "bench", "Hosts", "MeasuredHost.cs")));

    private static Start Measure(HttpClient http, string program, string[] settings)
    {
        ProcessStartInfo start = new(program, ["urls=http://127.0.0.1:0", .. settings])
        {
            WorkingDirectory = Path.GetDirectoryName(program),
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        long launched = Stopwatch.GetTimestamp();
        using Process process = Process.Start(start)!;
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{ReadWords("started")[0]}/orders/7");
        using HttpResponseMessage response = http.Send(request);
        double wall = Stopwatch.GetElapsedTime(launched).TotalMilliseconds;
        process.StandardInput.Close();
        int[] used = [.. ReadWords("used").Select(static word => int.Parse(word, CultureInfo.InvariantCulture))];
        process.WaitForExit();
        using var body = new StreamReader(response.Content.ReadAsStream());
        return body.ReadToEnd() == Answer && process.ExitCode == 0
            ? new(wall, used[0], used[1])
            : throw new InvalidOperationException($"The application answered {response.StatusCode}. Its exit code is {process.ExitCode}.");

        string[] ReadWords(string first)
        {
            while (process.StandardOutput.ReadLine() is { } line)
            {
                if (line.Split(' ') is [var word, .. var rest] && word == first)
                    return rest;
            }

            throw new InvalidOperationException($"The application ended before it printed '{first}'.");
        }
    }

    private sealed record Start(double Wall, int Cpu, int Methods);
}
