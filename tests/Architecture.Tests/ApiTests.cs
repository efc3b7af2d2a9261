using System.ComponentModel;
using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Coordination.Architecture.Tests;

public sealed class ApiTests
{
    private const string UpdateVariable = "UPDATE_API";

    public static TheoryData<string> Packages =>
    [
        "Protocol", "Client", "Recipes", "Server", "DataProtection", "Dashboard", "ServiceDiscovery", "Aspire.Hosting", "DistributedLock",
        "Orleans", "AspNetCore", "Caching",
    ];

    /// <summary>Any change to the public API must also change a file in <c>PublicApi</c>, where a reviewer sees it.</summary>
    [Theory]
    [MemberData(nameof(Packages))]
    public void The_public_api_matches_the_approved_listing(string package)
    {
        string relative = $"tests/Architecture.Tests/PublicApi/Coordination.{package}.txt";
        string path = Path.Combine(Repository.Root, relative);
        string actual = ApiDump.Of($"Coordination.{package}");
        if (Environment.GetEnvironmentVariable(UpdateVariable) == "1")
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, actual);
        }

        Assert.True(File.Exists(path), $"{relative} is missing; run the tests once with {UpdateVariable}=1.");
        string approved = File.ReadAllText(path);
        if (approved == actual)
            return;

        string[] added = [.. actual.Split('\n').Except(approved.Split('\n')).Select(line => "+ " + line.Trim())];
        string[] removed = [.. approved.Split('\n').Except(actual.Split('\n')).Select(line => "- " + line.Trim())];
        Assert.Fail($"{relative} differs from the code. If intended, run the tests once with {UpdateVariable}=1 and commit the file.\n"
            + string.Join('\n', removed.Concat(added)));
    }

    /// <summary>Earlier versions deadlock only under load, which <c>LowestDiscoveryTests</c> shows in the full suite.</summary>
    [Fact]
    public void Service_discovery_requires_a_framework_version_that_does_not_deadlock()
    {
        AssemblyName framework = Assembly.Load("Coordination.ServiceDiscovery").GetReferencedAssemblies()
            .Single(static name => name.Name == "Microsoft.Extensions.ServiceDiscovery");

        Assert.True(framework.Version >= new Version(10, 3), $"The package is built against {framework.Version}.");
    }

    /// <summary>Applications import the protocol namespace for <c>ZnodePath</c>, but do not need its wire records or its codec.</summary>
    [Fact]
    public void IntelliSense_shows_only_the_protocol_types_that_applications_use()
    {
        var visible =
            from type in Assembly.Load("Coordination.Protocol").GetExportedTypes()
            where !type.IsNested && type.GetCustomAttribute<EditorBrowsableAttribute>()?.State != EditorBrowsableState.Never
            select type.Name;
        Assert.Equal(
            [
                "Acl", "ClientInfo", "CreateMode", "ErrorCode", "HostPort", "ICoordinationEndpoint", "MultiResult", "OpCode",
                "Permissions", "QuorumAddress", "QuorumConfiguration", "QuorumConfigurationException", "QuorumGroup", "QuorumMember",
                "QuorumRole", "ZnodePath", "ZnodeStat", "Zxid",
            ],
            visible.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("Client")]
    [InlineData("Recipes")]
    public void A_cancellation_token_is_the_last_parameter(string package)
    {
        var violations =
            from type in Assembly.Load($"Coordination.{package}").GetExportedTypes()
            from method in type.GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly)
            let parameters = method.GetParameters()
            where parameters.SkipLast(1).Any(parameter => parameter.ParameterType == typeof(CancellationToken))
            select $"{type.Name}.{method.Name}";
        Rule.HasNoViolations(violations);
    }

    [Theory]
    [MemberData(nameof(Packages))]
    public void A_public_class_is_sealed_static_or_meant_to_be_derived_from(string package)
    {
        var violations =
            from type in Assembly.Load($"Coordination.{package}").GetExportedTypes()
            where type.IsClass && !type.IsSealed && !type.IsAbstract && !typeof(Exception).IsAssignableFrom(type)
            select type.FullName;
        Rule.HasNoViolations(violations);
    }

    /// <summary>The compiler reports CS0433 if both the application and the server package export a global <c>Program</c> class.</summary>
    [Fact]
    public void An_applications_Program_class_does_not_conflict_with_the_server_package()
    {
        MetadataReference application = Snippet.Emit(Snippet.Compile("Shop", "public partial class Program;"));
        CSharpCompilation tests = Snippet.Compile("Shop.Tests", """
            using Coordination.Server;

            public class WebApplicationFactory<TEntryPoint> where TEntryPoint : class;
            public class ShopFactory : WebApplicationFactory<Program>
            {
                public EmbeddedServer Server { get; set; }
            }
            """).WithReferences([application, .. ServerCompilation.PlatformReferences()]);

        Rule.HasNoViolations(Snippet.Errors(tests));
    }
}
