using System.Runtime.ExceptionServices;
using Coordination.Protocol;
using Polly;

namespace Coordination.Client;

/// <summary>
/// Retries calls that are known to have had no effect, as often as the application's Polly pipeline specifies. All other failures are
/// passed to the pipeline as results instead of exceptions, so that it cannot retry them.
/// </summary>
internal sealed class CallRetry
{
    private readonly ResiliencePipeline _pipeline;

    public CallRetry(Action<ResiliencePipelineBuilder> configure, TimeProvider time)
    {
        var builder = new ResiliencePipelineBuilder { TimeProvider = time };
        configure(builder);
        _pipeline = builder.Build();
    }

    /// <summary>Runs a call through the pipeline. The caller's token also cancels the delays between attempts.</summary>
    public async ValueTask<TResult> RunAsync<TArguments, TResult>(
        Func<ClientComponents, TArguments, CancellationToken, ValueTask<TResult>> call,
        ClientComponents parts,
        TArguments arguments,
        CancellationToken cancellationToken)
    {
        // Give the call the caller's token, not the pipeline's. If a Polly strategy canceled a write, its outcome would be unknown.
        (TResult result, ExceptionDispatchInfo? failure) = await _pipeline.ExecuteAsync(
            static async (attempt, _) =>
            {
                try
                {
                    return (await attempt.call(attempt.parts, attempt.arguments, attempt.cancellationToken), (ExceptionDispatchInfo?)null);
                }
                catch (Exception e) when (!HadNoEffect(e))
                {
                    return (default!, ExceptionDispatchInfo.Capture(e));
                }
            },
            (call, parts, arguments, cancellationToken),
            cancellationToken);
        failure?.Throw();
        return result;
    }

    private static bool HadNoEffect(Exception failure) =>
        failure is ConnectionUnavailableException or CoordinationException { Code: ErrorCode.ThrottledOp };
}
