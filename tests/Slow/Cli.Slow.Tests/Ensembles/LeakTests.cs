using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>The application billing leaks znodes on three TLS members, whose tree may use 8 MiB.</summary>
public sealed class LeakTests : IAsyncLifetime
{
    private readonly ProductionEnsemble _ensemble =
        new() { RelaxesTimeouts = true, MemberArguments = static _ => ["-Dcoordination.memoryLimitInKb=65536"] };

    public async ValueTask InitializeAsync()
    {
        await _ensemble.FollowAsync("Start the ensemble");
        await _ensemble.FollowAsync("Add the applications");
    }

    public ValueTask DisposeAsync() => _ensemble.DisposeAsync();

    [Fact]
    public async Task The_default_limit_stops_a_leak_before_it_affects_another_application()
    {
        Assert.Equal(ErrorCode.QuotaExceeded, await LeakAsync());

        await using CoordinationClient orders = _ensemble.Connect("ensemble/apps/orders/orders.pem");
        await orders.CreateAsync("/apps/orders/large", new byte[500_000]);
        await _ensemble.SucceedAsync("lock", "report", "--context", "ensemble/apps/billing/context.json", "--", "true");
        string warnings = (await _ensemble.RunAsync("status")).Error;
        Assert.Contains("The application 'billing' has reached its default limit", warnings, StringComparison.Ordinal);
        Assert.DoesNotContain("memory limit", warnings, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_administrator_can_limit_revoke_and_remove_an_application_that_has_filled_the_tree()
    {
        // Without its default limit, billing is like an application that release 0.3.0 added.
        await _ensemble.RunAsync("quota", "rm", "/apps/billing");
        Assert.Equal(ErrorCode.NotReadOnly, await LeakAsync());

        await _ensemble.SucceedAsync("quota", "set", "/apps/billing", "--count", "1000");
        ProcessResult doctor = await _ensemble.RunAsync("doctor");
        Assert.Equal(ExitCodes.CheckFailed, doctor.ExitCode);
        Assert.Contains("of their memory limit. The application 'billing' uses", doctor.Output, StringComparison.Ordinal);

        await _ensemble.SucceedAsync("cert", "renew", "orders");
        await _ensemble.SucceedAsync("cert", "issue", "ann", "--read-only");
        await _ensemble.SucceedAsync("cert", "revoke", "ann", "--yes");
        await _ensemble.SucceedAsync("cert", "revoke", "billing", "--force", "--yes");
        Assert.NotEqual(ExitCodes.Success, (await _ensemble.RunAsync("create", "/apps/orders/more")).ExitCode);
        await _ensemble.SucceedAsync("app", "remove", "billing", "--delete-data", "--yes");
        await _ensemble.SucceedAsync("create", "/apps/orders/more");
    }

    /// <summary>Creates znodes as billing until not even an empty one fits, and returns the error.</summary>
    private async Task<ErrorCode?> LeakAsync()
    {
        await using CoordinationClient billing = _ensemble.Connect("ensemble/apps/billing/billing.pem");
        ErrorCode? error = null;
        int next = 0;
        foreach ((int count, int bytes) in ((int, int)[])[(200, 200), (1, 0)])
        {
            for (error = null; error is null;)
            {
                IZnodeTransaction batch = billing.BeginTransaction();
                for (int i = 0; i < count; i++)
                    batch.Create($"/apps/billing/{next++}", new byte[bytes]);
                error = await batch.TryCommitAsync() is { Committed: false } result ? result.Error : null;
            }
        }

        return error;
    }
}
