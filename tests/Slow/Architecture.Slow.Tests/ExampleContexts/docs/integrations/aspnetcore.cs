global using Coordination.AspNetCore;
global using Microsoft.AspNetCore.Mvc;
