using System.Diagnostics;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Starts and stops the spans of jobs and queue items. An exception from a diagnostic listener must not affect the work.</summary>
internal static class WorkSpans
{
    private static readonly ActivitySource Activities = new(CoordinationDiagnostics.ActivitySourceName);

    public static Activity? Start(RecipeContext context, string name, ActivityKind kind = ActivityKind.Internal)
    {
        try
        {
            return context.Traces ? Activities.StartActivity(name, kind) : null;
        }
        catch (Exception)
        {
            return null;
        }
    }

    public static void Stop(Activity? activity)
    {
        try
        {
            activity?.Dispose();
        }
        catch (Exception)
        {
            // The span is lost.
        }
    }
}
