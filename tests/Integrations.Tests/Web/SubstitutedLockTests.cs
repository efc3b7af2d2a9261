using System.Diagnostics.CodeAnalysis;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using NSubstitute;

namespace Coordination.Integrations.Tests;

public sealed class SubstitutedLockTests
{
    private readonly IDistributedLockProvider _locks = Substitute.For<IDistributedLockProvider>();

    [Fact]
    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The call only selects what to stub.")]
    public async Task An_endpoint_runs_under_a_substituted_handle()
    {
        var handle = Substitute.For<IDistributedLockHandle>();
        _locks.CreateLock("patient").TryAcquireAsync().ReturnsForAnyArgs(handle);
        await using var app = new LockedApplication { Configure = services => services.AddSingleton(_locks) };
        await app.InitializeAsync();

        Assert.Equal("done", await app.Http.GetStringAsync("/api/patient"));

        await Eventually.HoldsAsync(
            () => handle.ReceivedCalls().Any(static call => call.GetMethodInfo().Name == nameof(handle.DisposeAsync)), static () => "it is not released.");
    }

    [Fact]
    public async Task Running_work_under_a_bare_substitute_names_what_to_stub()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => _locks.RunAsync("orders", static _ => Task.FromResult(7)));

        Assert.Contains("make its AcquireAsync return one", error.Message, StringComparison.Ordinal);
    }
}
