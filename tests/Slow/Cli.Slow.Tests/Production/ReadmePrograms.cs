using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>The README's examples and four that it links to, as web projects outside the checkout that use freshly packed packages.</summary>
public class ReadmePrograms : IAsyncLifetime
{
    private const string Usings = "using Coordination.Recipes;\n";

    // In the order of ReadPrograms.
    private static readonly string[] Names = ["Lock", "Endpoint", "Configuration", "Election", "Discovery", "Job", "Partitions"];
    private static readonly string[] Packages = ["Protocol", "Client", "Recipes", "AspNetCore", "ServiceDiscovery"];

    // Build output and downloaded dependencies are kept for the next run.
    private static readonly string Build = RepositoryRoot.Combine("artifacts", "readme", "build");
    private static readonly string Cache = RepositoryRoot.Combine("artifacts", "readme", "cache");

    private readonly TempDirectory _directory = new("readme-");

    /// <summary>The folder with the README and the docs that have the examples.</summary>
    protected virtual string DocsRoot => RepositoryRoot.Combine();

    public async ValueTask InitializeAsync()
    {
        await PackAsync();
        string readme = await File.ReadAllTextAsync(RepositoryRoot.Combine("README.md"), Cancellation);
        string version = readme.Split("dotnet add package Coordination.AspNetCore --version ")[1].Split(' ', '\n')[0];
        string[] programs = ReadPrograms();
        Assert.Equal(Names.Length, programs.Length);

        await WriteAsync("nuget.config", Blocks(readme, "xml").Single().Replace("/path/to/feed", _directory.Combine("feed"), StringComparison.Ordinal));
        foreach ((string name, string program) in Names.Zip(programs))
        {
            Directory.CreateDirectory(_directory.Combine(name));
            await WriteAsync($"{name}/Program.cs", program);
            await WriteAsync($"{name}/{name}.csproj", Project(name, version));
        }

        await WriteAsync("Examples.slnx", Solution(Names.Select(static name => $"{name}/{name}.csproj")));
        await DotnetAsync("build", "Examples.slnx");
    }

    public string PathOf(string name) => _directory.Combine($"{name}/bin/Debug/net10.0/{name}");

    /// <summary>Publishes an example with Native AOT, and returns the program's path.</summary>
    public async Task<string> PublishNativeAsync(string name)
    {
        await DotnetAsync("publish", name, "-p:PublishAot=true", "--use-current-runtime", "--output", "native");
        Assert.Empty(Directory.GetFiles(_directory.Combine("native"), "*.dll"));
        return _directory.Combine($"native/{name}");
    }

    public ValueTask DisposeAsync()
    {
        _directory.Dispose();
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    private string[] ReadPrograms()
    {
        string[] readme = ExamplesOn("README.md");
        string[] configuration = ExamplesOn("docs/recipes/configuration.md");
        return
        [
            // The page's work takes long enough for a person to send a second request.
            ExamplesOn("docs/getting-started.md")[0].Replace("FromSeconds(15)", "FromSeconds(1)", StringComparison.Ordinal),
            readme[0],

            // The page's second example is the Rx subscription, which belongs before the end of the program.
            configuration[0].Replace("app.Run();", configuration[1] + "app.Run();", StringComparison.Ordinal),
            ExamplesOn("docs/recipes/leadership.md")[0],
            ExamplesOn("docs/recipes/discovery.md")[0],
            .. readme.Skip(1).Select(static program => Usings + program),
        ];
    }

    private string[] ExamplesOn(string page) => Blocks(File.ReadAllText(Path.Combine(DocsRoot, page)), "csharp");

    private static string[] Blocks(string page, string language) =>
        [.. page.Split($"```{language}\n").Skip(1).Select(static block => block.Split("```")[0])];

    private static string Solution(IEnumerable<string> projects) =>
        $"<Solution>{string.Concat(projects.Select(static path => $"<Project Path=\"{path}\" />"))}</Solution>";

    private static string Project(string name, string version) => $"""
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net10.0</TargetFramework>
            <Nullable>enable</Nullable>
            <ImplicitUsings>enable</ImplicitUsings>
            <InvariantGlobalization>true</InvariantGlobalization>
            <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
            <NuGetAudit>false</NuGetAudit>
            <RestorePackagesPath>{Cache}</RestorePackagesPath>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="Coordination.AspNetCore" Version="{version}" />
            <PackageReference Include="Coordination.ServiceDiscovery" Version="{version}" Condition="'{name}' == 'Discovery'" />
          </ItemGroup>
        </Project>
        """;

    private async Task PackAsync()
    {
        // NuGet would reuse an earlier build of the same version.
        foreach (DirectoryInfo stale in Directory.CreateDirectory(Cache).GetDirectories("coordination.*"))
            stale.Delete(recursive: true);

        await WriteAsync("Packages.slnx", Solution(Packages.Select(static name => RepositoryRoot.Combine("src", name, $"{name}.csproj"))));
        await DotnetAsync("pack", "Packages.slnx", "-p:Analyze=false", "--artifacts-path", Build, "--output", "feed");
    }

    private Task WriteAsync(string name, string text) => File.WriteAllTextAsync(_directory.Combine(name), text, Cancellation);

    // A reused build node would keep the output pipe open.
    private Task<string> DotnetAsync(params string[] arguments) => ProcessRunner.CheckAsync(
        "dotnet", [.. arguments, "-nodeReuse:false"], new() { WorkingDirectory = _directory.Path, Timeout = Hang.Limit * 3 }, Cancellation);

    /// <summary>The examples of the latest release, on the current packages.</summary>
    public sealed class Released : ReadmePrograms
    {
        protected override string DocsRoot => ReleasedBuild.Source;
    }
}
