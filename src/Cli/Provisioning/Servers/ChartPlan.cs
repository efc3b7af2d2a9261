namespace Coordination.Cli.Servers;

/// <summary>The names that the Helm chart gives a release, and the local ports through which the administrator reaches its pods.</summary>
internal sealed record ChartPlan(string Release, string Namespace, string ClusterDomain, int[] ClientPorts, int[] AdminPorts)
{
    private const string ChartName = "coordination";

    /// <summary>The name of the StatefulSet and of the Service. It must match the chart's template <c>coordination.name</c>.</summary>
    public string Name
    {
        get
        {
            string name = Release.Contains(ChartName, StringComparison.Ordinal) ? Release : $"{Release}-{ChartName}";
            name = name[..Math.Min(name.Length, 52)];
            return name.EndsWith('-') ? name[..^1] : name;
        }
    }

    public int Replicas => ClientPorts.Length;

    public string ServiceHost => $"{Name}.{Namespace}.svc.{ClusterDomain}";

    public string PodWildcard => $"*.{Name}-headless.{Namespace}.svc.{ClusterDomain}";

    public string[] CertificateHosts => [PodWildcard, ServiceHost, $"{Name}.{Namespace}.svc", $"{Name}.{Namespace}", Name];

    public string ConnectionString => string.Join(',', ClientPorts.Select(static port => Invariant($"127.0.0.1:{port}")));

    public string AdminUrls => string.Join(',', AdminPorts.Select(static port => Invariant($"https://127.0.0.1:{port}")));

    public IEnumerable<string> ForwardCommands =>
        ClientPorts.Select((port, i) => Invariant($"kubectl port-forward -n {Namespace} {Name}-{i + 1} {port}:2181 {AdminPorts[i]}:8080"));

    public static ChartPlan Create(string release, string space, string clusterDomain, int[] clientPorts, int[] adminPorts)
    {
        // The release's name becomes that of a Service, which must start with a letter.
        if (!IsLabel(release) || release.Length > 53 || !char.IsAsciiLetter(release[0]))
            throw CliException.Usage($"'{release}' is not a release name. Use up to 53 lowercase letters, digits and inner hyphens, starting with a letter.");
        if (!IsLabel(space))
            throw CliException.Usage($"'{space}' is not a namespace. Use up to 63 lowercase letters, digits and inner hyphens.");
        if (clusterDomain.Length > 100 || !clusterDomain.Split('.').All(IsLabel))
            throw CliException.Usage($"'{clusterDomain}' is not a cluster domain, such as cluster.local.");
        return clientPorts.Union(adminPorts).Count() == clientPorts.Length + adminPorts.Length
            ? new(release, space, clusterDomain, clientPorts, adminPorts)
            : throw CliException.Usage("A forwarded port is used twice. Each member takes the next port, so leave room for three.");
    }

    private static bool IsLabel(string text) =>
        text is [not '-', ..] and [.., not '-'] and { Length: <= 63 } && text.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}
