using System.CommandLine;
using System.Globalization;

namespace Coordination.Cli.Servers;

internal sealed class InitCommand : CliCommand
{
    private readonly Argument<string> _directory = new("directory")
    {
        Description = "Where to write the files.",
        DefaultValueFactory = static _ => "ensemble",
    };

    private readonly Option<int> _members =
        new("--members") { Description = "The number of members: 1 or 3.", HelpName = "count", DefaultValueFactory = static _ => EnsemblePlan.DefaultSize };

    private readonly Option<string> _hosts = Text("--hosts", "hosts", "The members' hosts, separated by commas.", "127.0.0.1");
    private readonly Option<string> _clientPort = Text("--client-port", "ports", "The TLS port for clients.", "2281");
    private readonly Option<string> _quorumPort = Text("--quorum-port", "ports", "The port for replication.", "2888");
    private readonly Option<string> _electionPort = Text("--election-port", "ports", "The port for elections.", "3888");
    private readonly Option<string> _adminPort = Text("--admin-port", "ports", "The HTTPS port of the AdminServer.", "8443");
    private readonly Option<string> _configDirectory =
        Text("--config-dir", "directory", "Where each host keeps its zoo.cfg and keys.", EnsemblePlan.DefaultConfigDirectory);

    private readonly Option<string> _dataDirectory =
        Text("--data-dir", "directory", "Where each host keeps its data.", EnsemblePlan.DefaultDataDirectory);

    private readonly Option<string> _release =
        new("--helm-release") { Description = "Write the Helm chart's values and Secrets for this release.", HelpName = "name" };

    private readonly Option<string> _namespace = new("--namespace") { Description = "With --helm-release: the release's namespace.", HelpName = "name" };
    private readonly Option<string> _clusterDomain = Text("--cluster-domain", "domain", "With --helm-release: the cluster's DNS domain.", "cluster.local");

    public InitCommand()
        : base(
            "init", "Create the files and certificates of a secure ensemble of one or three members.",
            "coordination init", "coordination init production --hosts zk1.example,zk2.example,zk3.example",
            "coordination init --members 1 --hosts zk1.example", "coordination init --helm-release zk --namespace coordination",
            "coordination init test --client-port 12281 --quorum-port 12888 --election-port 13888 --admin-port 18443")
    {
        Add(_directory);
        foreach (Option option in (Option[])[_members, _hosts, _clientPort, _quorumPort, _electionPort, _adminPort, _configDirectory, _dataDirectory])
            Add(option);
        AddAll(_release, _namespace, _clusterDomain);
    }

    public override string Remarks => """
        By default, all three members run on this machine, on loopback. A port option takes one port or three.
        Members that share a host count up from a single port. The command never overwrites a file.
        With --members 1, the server runs on this machine, from its folder, unless you pass --config-dir or --data-dir.
        With --helm-release, --client-port and --admin-port name the ports that you forward from this machine to the pods.
        """;

    public override bool UsesConnection => false;

    public override Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        if (call.Get(_members) is not (1 or EnsemblePlan.DefaultSize))
            throw CliException.Usage($"{_members.Name} must be 1 or 3. You can add members later, with 'coordination members'.");

        string directory = Path.TrimEndingDirectorySeparator(call.ResolveFile(call.Get(_directory)));
        if (call.Get(_release) is { } release)
        {
            WriteForChart(call, release, directory);
            return Task.FromResult(ExitCodes.Success);
        }

        if (FirstGiven(call, _namespace, _clusterDomain) is { } stray)
            throw CliException.Usage($"{stray.Name} applies only to Kubernetes. Also pass {_release.Name}.");

        EnsemblePlan plan = Plan(call, directory);
        plan.RequireDistinctPorts();
        DateTimeOffset expiry = EnsembleFiles.Write(plan, directory);
        call.Output.Result(
            new
            {
                Directory = directory,
                plan.ConnectionString,
                Admin = plan.AdminUrls,
                Context = Path.Combine(directory, EnsembleFiles.Context),
                ApplicationSettings = Path.GetFullPath(EnsembleFiles.ApplicationSettings, directory),
                CertificateExpiry = Formats.Time(expiry),
                Members = plan.Members.Select(member => new
                {
                    member.Id,
                    member.Host,
                    member.Ports,
                    Configuration = Path.Combine(directory, member.Folder, "zoo.cfg"),
                    member.DataDirectory,
                }),
            },
            NextSteps(plan, directory, call.Terminal.WorkingDirectory, expiry));
        return Task.FromResult(ExitCodes.Success);
    }

    private static Option<string> Text(string name, string helpName, string description, string value) =>
        new(name) { Description = description, HelpName = helpName, DefaultValueFactory = _ => value };

    private static Option? FirstGiven(Invocation call, params Option[] options) =>
        Array.Find(options, option => call.Parsed.GetResult(option) is { Implicit: false });

    private static string ShowPath(string directory, string name, string workingDirectory) =>
        Path.GetRelativePath(workingDirectory, Path.Combine(directory, name)) is [not ('.' or '-'), ..] relative
            ? ShellWord.Quote(relative)
            : ShellWord.Quote(Path.GetFullPath(name, directory));

    private static IEnumerable<string> NextSteps(ChartPlan plan, string directory, string workingDirectory, DateTimeOffset expiry)
    {
        string Shown(string name) => ShowPath(directory, name, workingDirectory);

        yield return $"Created the values and Secrets of a secure ensemble in {directory}.";
        yield return "";
        yield return "Install it, with your copy of the chart and your image:";
        yield return $"  kubectl create namespace {plan.Namespace}";
        yield return $"  {ChartFiles.ApplyCommand} {Shown(".")}";
        yield return $"  helm install {plan.Release} CHART -n {plan.Namespace} -f {Shown(ChartFiles.Values)} --set image.repository=IMAGE --wait";
        yield return "";
        yield return "Forward the ports of each member, in its own terminal. If a forward ends, start it again:";
        foreach (string command in plan.ForwardCommands)
            yield return $"  {command}";
        yield return "";
        yield return "Then give each application its own root, certificate and settings file:";
        yield return $"  coordination app add orders --context {Shown(EnsembleFiles.Context)}";
        yield return "";
        if (plan.Replicas == 1)
            yield return "One pod has the only copy of the data, so turn on the backup jobs. See docs/server/kubernetes.md.";
        yield return DescribeExpiry(expiry, Shown("authority"));
    }

    private static string DescribeExpiry(DateTimeOffset expiry, string authority) =>
        string.Create(CultureInfo.InvariantCulture, $"The certificates expire on {expiry:yyyy-MM-dd}. Keep {authority} safe: its keys issue new ones.");

    private static IEnumerable<string> NextSteps(EnsemblePlan plan, string directory, string workingDirectory, DateTimeOffset expiry)
    {
        string Shown(string name) => ShowPath(directory, name, workingDirectory);

        bool isSingle = plan.Members is [_];
        yield return $"Created a secure ensemble of {(isSingle ? "one member" : "three members")} in {directory}.";
        yield return "";
        if (plan.RunsInPlace)
        {
            yield return isSingle ? "Start it on this machine, in its own terminal:" : "Start each member in its own terminal:";
            foreach (PlannedMember member in plan.Members)
                yield return $"  coordination serve {Shown($"{member.Folder}/zoo.cfg")}";
        }
        else
        {
            PlannedMember first = plan.Members[0];
            yield return $"Copy {(isSingle ? "the" : "each")} member's files to its host. Keep their permissions, and give them to the server's user:";
            foreach (PlannedMember member in plan.Members)
            {
                yield return $"  the files in {Shown(member.Folder)} to {member.ConfigDirectory} on {member.Host}";
                yield return $"  the files in {Shown($"{member.Folder}/data")} to {member.DataDirectory} on {member.Host}";
            }

            yield return "";
            yield return $"Start the member on {(isSingle ? "its" : "each")} host:";
            yield return $"  coordination serve {ShellWord.Quote($"{first.ConfigDirectory}/zoo.cfg")}";
        }

        yield return "";
        yield return "Then check the ensemble as its administrator:";
        yield return $"  coordination status --context {Shown(EnsembleFiles.Context)}";
        yield return "";
        yield return "Give each application its own root, certificate and settings file, and each person a certificate:";
        yield return $"  coordination app add orders --context {Shown(EnsembleFiles.Context)}";
        yield return $"  coordination cert issue ann --read-only --context {Shown(EnsembleFiles.Context)}";
        yield return "";
        if (isSingle)
            yield return "One server has the only copy of the data, so schedule a backup. See docs/production.md.";
        if (plan.Members is [{ IsLoopback: true }])
            yield return "Only this machine can reach it. For applications or later members on other machines, run init with --hosts instead.";
        yield return DescribeExpiry(expiry, Shown("authority"));
    }

    private void WriteForChart(Invocation call, string release, string directory)
    {
        if (FirstGiven(call, _hosts, _quorumPort, _electionPort, _configDirectory, _dataDirectory) is { } stray)
            throw CliException.Usage($"{stray.Name} does not apply to Kubernetes, where the chart's values decide that.");

        string space = call.Get(_namespace) ?? throw CliException.Usage($"{_release.Name} needs {_namespace.Name}, because the certificates name it.");

        // The last digit of each default port is the member's id.
        string adminPorts = FirstGiven(call, _adminPort) is null ? "8441" : call.Get(_adminPort)!;
        var plan = ChartPlan.Create(
            release, space, call.Get(_clusterDomain)!,
            EnsemblePlan.ParsePorts(_clientPort.Name, call.Get(_clientPort)!, call.Get(_members), shareHost: true),
            EnsemblePlan.ParsePorts(_adminPort.Name, adminPorts, call.Get(_members), shareHost: true));
        DateTimeOffset expiry = EnsembleFiles.Write(directory, (members, clients) => ChartFiles.Compose(plan, members, clients));
        call.Output.Result(
            new
            {
                Directory = directory,
                plan.Release,
                plan.Namespace,
                plan.ConnectionString,
                Admin = plan.AdminUrls,
                Context = Path.Combine(directory, EnsembleFiles.Context),
                Values = Path.Combine(directory, ChartFiles.Values),
                CertificateExpiry = Formats.Time(expiry),
            },
            NextSteps(plan, directory, call.Terminal.WorkingDirectory, expiry));
    }

    private EnsemblePlan Plan(Invocation call, string directory)
    {
        string[] hosts = EnsemblePlan.ParseHosts(call.Get(_hosts)!, call.Get(_members));
        Option? given = FirstGiven(call, _configDirectory, _dataDirectory);
        bool shareHost = hosts[0] == hosts[^1];
        bool inPlace = hosts is [_] ? given is null : shareHost || EnsemblePlan.IsLoopback(hosts[0]);
        if (inPlace && given is not null)
            throw CliException.Usage(
                $"{given.Name} applies only to members on three other hosts, or with --members 1. On this machine, each member runs from its folder.");

        int[] Ports(Option<string> option) => EnsemblePlan.ParsePorts(option.Name, call.Get(option)!, hosts.Length, shareHost);
        string Remote(Option<string> option) => call.Get(option) is (['/', _, ..] or [_, ':', '/' or '\\', ..]) and var path
            ? EnsemblePlan.ConfigPath(path.Replace('\\', '/'))
            : throw CliException.Usage($"{option.Name} must be an absolute path on the members' hosts.");

        (int[] client, int[] quorum, int[] election, int[] admin) =
            (Ports(_clientPort), Ports(_quorumPort), Ports(_electionPort), Ports(_adminPort));
        return new(
            [
                .. hosts.Select((host, i) =>
                {
                    string keys = inPlace
                        ? EnsemblePlan.ConfigPath(Path.Combine(directory, PlannedMember.FolderOf(i + 1)))
                        : Remote(_configDirectory);
                    return new PlannedMember(
                        i + 1, host, new(client[i], quorum[i], election[i], admin[i]), keys, inPlace ? $"{keys}/data" : Remote(_dataDirectory));
                }),
            ],
            inPlace);
    }
}
