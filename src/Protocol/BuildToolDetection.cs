using System.Reflection;

namespace Coordination.Protocol;

/// <summary>Recognizes build tools by the process's entry assembly, because they load the application as a library.</summary>
internal static class BuildToolDetection
{
    private static readonly Assembly? Entry = Assembly.GetEntryAssembly();

    /// <summary>Also checks the product, because an application can have this short name too.</summary>
    public static bool IsEntityFramework =>
        Entry?.GetName().Name is "ef" && Entry.GetCustomAttribute<AssemblyProductAttribute>()?.Product is "Microsoft Entity Framework Core";

    public static bool IsOpenApi => Entry?.GetName().Name is "GetDocument.Insider" or "dotnet-swagger" or "NSwag.AspNetCore.Launcher";
}
