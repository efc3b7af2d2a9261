using System.Collections;
using System.Text;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

/// <summary>A directory with configuration files. In a text, <c>{home}</c> is its path with forward slashes, and <c>{url}</c> its URL.</summary>
internal sealed class ConfigurationFixture : IDisposable
{
    public const string Members = "server.1=zk1:2888:3888\nserver.2=zk2:2888:3888\nserver.3=zk3:2888:3888\n";

    private readonly TempDirectory _home = new("configuration-");

    /// <summary>Doubles the backslashes of a Windows path, as <c>zoo.cfg</c> requires.</summary>
    public static string Escape(string path) => path.Replace(@"\", @"\\", StringComparison.Ordinal);

    public string Expand(string text) => text
        .Replace("{home}", _home.Path.Replace('\\', '/'), StringComparison.Ordinal)
        .Replace("{url}", new Uri(_home.Path).AbsoluteUri, StringComparison.Ordinal);

    public string Write(string name, string text, Func<string, byte[]>? save = null)
    {
        string path = _home.Combine(name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, (save ?? Encoding.UTF8.GetBytes)(Expand(text)));
        return path;
    }

    /// <summary>
    /// Reads a <c>zoo.cfg</c> with this text (null for no file), and environment variables of the form <c>NAME=value</c>.
    /// </summary>
    public ServerConfiguration Read(string? text, params string[] variables)
    {
        Hashtable environment = [];
        foreach (string[] pair in variables.Select(variable => Expand(variable).Split('=', 2)))
            environment[pair[0]] = pair[1];
        return ServerConfiguration.Read(text is null ? null : Write("zoo.cfg", text), [], environment);
    }

    public string ErrorOf(string? text, params string[] variables) =>
        Assert.Throws<ServerConfigurationException>(() => Read(text, variables)).Message;

    /// <summary>Asserts the effective settings, given as <c>key=value</c> pairs separated by <c>|</c>.</summary>
    public void AssertValues(ServerConfiguration configuration, string expected)
    {
        string[] pairs = Expand(expected).Split('|');
        Assert.Equal(pairs, pairs.Select(static pair => pair.Split('=')[0]).Select(key => $"{key}={Show(configuration.Options, key)}"));
    }

    public void Dispose() => _home.Dispose();

    private static string? Show(CoordinationServerOptions options, string key) => key switch
    {
        "myid" => $"{options.Ensemble.MyId}",
        "members" => $"{options.Ensemble.Members?.Members.Count ?? options.Ensemble.Servers.Count}",
        _ => ServerSettings.Find(key)?.Show(options),
    };
}
