using System.Diagnostics;

namespace Coordination.Client;

internal static class TestHost
{
    /// <summary>
    /// Whether <c>WebApplicationFactory</c> runs the calling code. It intercepts the host through this listener. So do EF migration bundles
    /// and some monitoring agents, which do not load its assembly.
    /// </summary>
    public static bool IsCalling()
    {
        if (!Array.Exists(AppDomain.CurrentDomain.GetAssemblies(), static assembly => assembly.GetName().Name == "Microsoft.AspNetCore.Mvc.Testing"))
            return false;

        using var hosting = new DiagnosticListener("Microsoft.Extensions.Hosting");
        return hosting.IsEnabled();
    }
}
