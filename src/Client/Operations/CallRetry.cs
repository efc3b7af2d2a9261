using System.Runtime.ExceptionServices;
using Coordination.Protocol;
using Polly;

namespace Coordination.Client;

/// <summary>
/// Makes calls again that certainly had no effect. How often is for the application's pipeline to say; which calls those are is not, so every
/// other failure passes through it in the guise of a result.
/// </summary>
internal sealed class CallRetry
{
    private readonly ResiliencePipeline _pipeline;

    /// <summary>Builds the pipeline.</summary>
    /// <param name="configure">The application's choice.</param>
    /// <param name="time">Times the pauses.</param>
    public CallRetry(Action<ResiliencePipelineBuilder> configure, TimeProvider time)
    {
        var builder = new ResiliencePipelineBuilder { TimeProvider = time };
        configure(builder);
        _pipeline = builder.Build();
    }

    /// <summary>Makes a call.</summary>
    /// <param name="call">The call.</param>
    /// <param name="parts">Its first argument.</param>
    /// <param name="arguments">Its second.</param>
    /// <param name="cancellationToken">The caller's; ends the pauses too.</param>
    /// <returns>The call's result.</returns>
    public async ValueTask<TResult> RunAsync<TArguments, TResult>(
        Func<ClientParts, TArguments, CancellationToken, ValueTask<TResult>> call,
        ClientParts parts,
        TArguments arguments,
        CancellationToken cancellationToken)
    {
        // The pipeline's token is not passed on: a write that a strategy canceled would have an unknown outcome.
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
