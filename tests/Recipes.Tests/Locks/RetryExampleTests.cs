using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Testing;
using NSubstitute;
using NSubstitute.ExceptionExtensions;
using Polly;

namespace Coordination.Recipes.Tests;

/// <summary>Runs the manual's example that retries <c>RunAsync</c> with Polly.</summary>
public sealed class RetryExampleTests
{
    private readonly IDistributedLockProvider _locks = Substitute.For<IDistributedLockProvider>();
    private Exception? _workFailure;
    private int _runs;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The call only configures the substitute.")]
    public async Task A_failure_to_acquire_is_retried(bool isOutage)
    {
        await using var fixture = new FakeFixture();
        var failing = Substitute.For<IDistributedLock>();
        failing.AcquireAsync(Arg.Any<TimeSpan?>(), Arg.Any<CancellationToken>()).Throws(Failure(isOutage));
        _locks.CreateLock("invoices").Returns(failing, fixture.NewClient().CreateLock("/invoices"));

        await RunExampleAsync(_locks, Cancellation);

        Assert.Equal(1, _runs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_same_failure_inside_the_work_is_not_retried(bool isOutage)
    {
        await using var fixture = new FakeFixture();
        _locks.CreateLock("invoices").Returns(fixture.NewClient().CreateLock("/invoices"));
        _workFailure = Failure(isOutage);

        Assert.Same(_workFailure, await Record.ExceptionAsync(() => RunExampleAsync(_locks, Cancellation)));

        Assert.Equal(1, _runs);
    }

    [Fact]
    public void The_manual_shows_the_tested_code()
    {
        string example = Read("docs/recipes/locks.md").Split("usingPolly;")[1].Split("```")[0];

        Assert.Contains(example, Read("tests/Recipes.Tests/Locks/RetryExampleTests.cs"), StringComparison.Ordinal);

        static string Read(string file) => string.Concat(File.ReadAllText(RepositoryRoot.Combine(file)).Split());
    }

    private static Exception Failure(bool isOutage) =>
        isOutage ? new ConnectionUnavailableException("No server responds.", "/other") : new LockTimeoutException("The lock is busy.");

    private async Task RunExampleAsync(IDistributedLockProvider locks, CancellationToken stoppingToken)
    {
        bool hasBegun = false;
        ResiliencePipeline retry = new ResiliencePipelineBuilder().AddRetry(new()
        {
            ShouldHandle = new PredicateBuilder()
                .Handle<LockTimeoutException>(_ => !hasBegun)
                .Handle<ConnectionUnavailableException>(_ => !hasBegun),
            Delay = TimeSpan.FromMilliseconds(100),
        }).Build();

        await retry.ExecuteAsync(async token => await locks.RunAsync("invoices", TimeSpan.FromSeconds(5), WorkAsync, token), stoppingToken);

        Task WorkAsync(CancellationToken ct)
        {
            hasBegun = true;
            return SendInvoicesAsync(ct);
        }
    }

    private Task SendInvoicesAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _runs++;
        return _workFailure is null ? Task.CompletedTask : Task.FromException(_workFailure);
    }
}
