using Coordination.Aspire.Tests;
using Coordination.Testing;

[assembly: AssemblyFixture(typeof(TemporaryHome))]

// Run the tests one at a time, because each starts an Aspire orchestrator and the sample starts five more processes.
[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace Coordination.Aspire.Tests;

/// <summary>Keeps the files that Aspire and its orchestrator write out of the real home and temporary directories.</summary>
public sealed class TemporaryHome : IDisposable
{
    private readonly TempDirectory _home = new("aspire-");

    public TemporaryHome()
    {
        // The orchestrator starts projects with "dotnet run", which would repeat its first-use setup in the new home directory.
        Environment.SetEnvironmentVariable(
            "DOTNET_CLI_HOME",
            Environment.GetEnvironmentVariable("DOTNET_CLI_HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile));
        Environment.SetEnvironmentVariable("HOME", _home.Path);
        Environment.SetEnvironmentVariable("TMPDIR", _home.Path);
        Environment.SetEnvironmentVariable("DOTNET_CLI_TELEMETRY_OPTOUT", "1");
        Environment.SetEnvironmentVariable("ASPIRE_VERSION_CHECK_DISABLED", "true");
    }

    public void Dispose() => _home.Dispose();
}
